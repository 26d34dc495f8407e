# SPDX-License-Identifier: Apache-2.0
"""One server on loopback that stands in for S3, KMS, STS, credential endpoints and Vault. It applies the rules that their
manuals state and SeaweedFS and moto do not: signatures, Object Lock's checksum, equal parts, regions and moving aliases."""

import base64
import contextlib
import datetime
import hashlib
import hmac
import http.server
import json
import os
import re
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape


class Refusal(Exception):
    def __init__(self, status, code, headers=None):
        super().__init__(code)
        self.status, self.code, self.headers = status, code, headers or {}


def require(condition, *refusal):
    if not condition:
        raise Refusal(*refusal)


def xml(**fields):
    return "".join(f"<{name}>{escape(str(value), {chr(34): '&quot;'})}</{name}>" for name, value in fields.items())


def etag(data):
    return f'"{hashlib.md5(data).hexdigest()}"'


class Cloud(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.objects, self.uploads, self.part_sizes, self.ciphertexts = {}, {}, [], {}
        self.keys, self.revoked, self.used = {}, set(), []
        self.aliases, self.region, self.page_keys = {}, "us-east-1", 1000
        self.token, self.lifetime, self.role_requests = "first-token", 3600, []
        self.allows_version_1 = False  # of instance metadata
        self.versions = None  # with versioning, by key: (id, time, data or None for a delete marker), oldest first
        self.lock = threading.Lock()
        self.before = lambda request: None  # may wait, or raise a Refusal

    def issue(self, source):
        """New temporary credentials."""
        key_id, expiry = f"{source}-{len(self.keys)}", int(time.time()) + self.lifetime
        self.keys[key_id] = {"AccessKeyId": key_id, "SecretAccessKey": "test/" + os.urandom(8).hex(), "SessionToken": f"{key_id}+/=",
                             "Expiration": datetime.datetime.fromtimestamp(expiry, datetime.UTC).isoformat()}
        return dict(self.keys[key_id])

    def static_keys(self):
        keys = self.issue("static")
        return {"AWS_ACCESS_KEY_ID": keys["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
                "AWS_SESSION_TOKEN": keys["SessionToken"]}

    def handle_error(self, request, client_address):
        pass  # a client has hung up


@contextlib.contextmanager
def running(home):
    """The server, and an environment in which every AWS client finds it and nothing else."""
    saved = dict(os.environ)
    with Cloud() as cloud:
        threading.Thread(target=cloud.serve_forever, args=(0.05,), daemon=True).start()
        for name in [name for name in saved if name.startswith(("AWS_", "VAULT_")) or name.lower().endswith("_proxy")]:
            del os.environ[name]
        os.environ.update(HOME=str(home), AWS_ENDPOINT_URL=cloud.url, AWS_ENDPOINT_URL_KMS=cloud.url,
                          AWS_EC2_METADATA_SERVICE_ENDPOINT=cloud.url, AWS_EC2_METADATA_DISABLED="true")
        try:
            yield cloud
        finally:
            cloud.shutdown()
            os.environ.clear()
            os.environ.update(saved)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, query = self.path.partition("?")
        self.resource, self.query = urllib.parse.unquote(path), dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        service = (self.kms if "X-Amz-Target" in self.headers else self.sts if path == "/" else self.vault if "/transit/" in path
                   else self.instance if path.startswith("/latest/") else self.container if path == "/container" else self.s3)
        try:
            self.server.before(self)
            answer = service()
            status, headers, body = answer if isinstance(answer, tuple) else (200, {}, answer)
        except Refusal as refusal:
            status, headers = refusal.status, refusal.headers
            body = {"__type": f"kms#{refusal.code}"} if service in (self.kms, self.vault) else f"<Error>{xml(Code=refusal.code)}</Error>"
        body = json.dumps(body) if isinstance(body, dict) else body
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def __getattr__(self, name):
        if name.startswith("do_"):
            return self.serve
        raise AttributeError(name)

    def log_message(self, *_):
        pass

    def authenticate(self, service):
        """Signature Version 4, from the decoded request. Returns the key's id."""
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=([^/]+)/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                             self.headers.get("Authorization", ""))
        require(found and found[1] in self.server.keys, 403, "InvalidAccessKeyId")
        key_id, scope, names, signature = found.groups()
        keys = self.server.keys[key_id]
        require(self.headers["X-Amz-Security-Token"] == keys["SessionToken"], 400, "InvalidToken")
        require(key_id not in self.server.revoked and datetime.datetime.fromisoformat(keys["Expiration"]).timestamp() > time.time(),
                400, "ExpiredToken")
        require({name.lower() for name in self.headers if re.match("x-amz-|host", name, re.I)} <= set(names.split(";")), 403, "AccessDenied")
        text = "\n".join([self.command, urllib.parse.quote(self.resource),
                          urllib.parse.urlencode(sorted(self.query.items()), quote_via=urllib.parse.quote),
                          *(f"{name}:{self.headers[name]}" for name in sorted(names.split(";"))), "", names,
                          hashlib.sha256(self.body).hexdigest()])
        key = f"AWS4{keys['SecretAccessKey']}".encode()
        for step in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{self.headers['X-Amz-Date']}\n{scope}\n{hashlib.sha256(text.encode()).hexdigest()}"):
            key = hmac.digest(key, step.encode(), "sha256")
        require(key.hex() == signature and scope.split("/")[2] == service, 403, "SignatureDoesNotMatch")
        require(service != "s3" or scope.split("/")[1] == self.server.region, 301, "PermanentRedirect",
                {"x-amz-bucket-region": self.server.region})
        self.server.used.append(key_id)
        return key_id

    def s3(self):
        self.authenticate("s3")
        objects, key = self.server.objects, self.resource.removeprefix("/bucket/")
        if "list-type" in self.query:
            return self.listing()
        if "versioning" in self.query:
            self.server.versions = {}
            return ""
        if self.command == "PUT" or "delete" in self.query:
            require(self.headers["Content-MD5"] == base64.b64encode(hashlib.md5(self.body).digest()).decode(), 400, "InvalidRequest")
        if "uploads" in self.query or "uploadId" in self.query:
            return self.upload(key)
        if "versions" in self.query or "delete" in self.query:
            with self.server.lock:
                return self.list_versions() if self.command == "GET" else self.delete_versions()
        if self.command == "PUT":
            with self.server.lock:
                require("If-None-Match" not in self.headers or key not in objects, 412, "PreconditionFailed")
                require("If-Match" not in self.headers or key in objects, 404, "NoSuchKey")
                require("If-Match" not in self.headers or self.headers["If-Match"] == etag(objects[key]), 412, "PreconditionFailed")
                return 200, {"ETag": etag(self.body), **self.replace(key, self.body)}, ""
        if self.command == "DELETE":
            with self.server.lock:
                return 200, self.replace(key, None), ""
        data = objects.get(key)
        require(data is not None, 404, "NoSuchKey")
        require("If-Match" not in self.headers or self.headers["If-Match"] == etag(data), 412, "PreconditionFailed")
        if "Range" not in self.headers:
            return 200, {"ETag": etag(data), **({} if self.server.versions is None else {"x-amz-version-id": "current"})}, data
        first, last = map(int, re.findall(r"\d+", self.headers["Range"]))
        require(first < len(data), 416, "InvalidRange")
        return 206, {}, data[first:last + 1]

    def show(self, key, data):
        if data is None:
            self.server.objects.pop(key, None)
        else:
            self.server.objects[key] = data

    def replace(self, key, data):
        """None deletes it. Returns the headers of the reply."""
        self.show(key, data)
        if self.server.versions is None:
            return {}
        version = f"{time.monotonic_ns():020}+/"
        self.server.versions.setdefault(key, []).append((version, f"{datetime.datetime.now(datetime.UTC):%FT%T.000Z}", data))
        return {"x-amz-version-id": version}

    def list_versions(self):
        after_key, after_id = self.query.get("key-marker", ""), self.query.get("version-id-marker", "")
        entries = [(key, *version, version is versions[-1]) for key, versions in sorted(self.server.versions.items())
                   for version in reversed(versions)
                   if key.startswith(self.query["prefix"]) and (key > after_key or (key == after_key and version[0] < after_id))]
        page = entries[:self.server.page_keys]
        rest = xml(IsTruncated="true", NextKeyMarker=page[-1][0], NextVersionIdMarker=page[-1][1]) if entries != page else xml(IsTruncated="false")
        for key, version, written, data, is_latest in page:
            name = "DeleteMarker" if data is None else "Version"
            rest += f"<{name}>{xml(Key=key, VersionId=version, IsLatest=str(is_latest).lower(), LastModified=written, Size=len(data or b''))}</{name}>"
        return f"<ListVersionsResult>{rest}</ListVersionsResult>"

    def delete_versions(self):
        """An older version takes the place of a deleted one. Object Lock keeps the keys in `revoked`."""
        errors = ""
        for key, version in re.findall("<Key>(.*?)</Key><VersionId>(.*?)</VersionId>", self.body.decode()):
            if key in self.server.revoked:
                errors += f"<Error>{xml(Key=key, VersionId=version, Code='AccessDenied')}</Error>"
                continue
            left = self.server.versions[key] = [entry for entry in self.server.versions[key] if entry[0] != version]
            self.show(key, left[-1][2] if left else None)
        return f"<DeleteResult>{errors}</DeleteResult>"

    def listing(self):
        prefix, after = self.query["prefix"], self.query.get("continuation-token", "+ &/=").split("+ &/=")[1]
        keys = [key for key in sorted(self.server.objects) if key.startswith(prefix) and key > after
                and not ("delimiter" in self.query and "/" in key[len(prefix):])]
        page = {key: self.server.objects.get(key, b"") for key in keys[:self.server.page_keys]}
        rest = xml(IsTruncated="true", NextContinuationToken="+ &/=" + max(page)) if len(page) < len(keys) else xml(IsTruncated="false")
        contents = "".join(f"<Contents>{xml(ETag=etag(data), Key=key, Size=len(data))}</Contents>" for key, data in page.items())
        return f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{rest}{contents}</ListBucketResult>'

    def upload(self, key):
        if "uploads" in self.query:
            name = f"+/={os.urandom(4).hex()}"
            self.server.uploads[name] = {}
            return xml(UploadId=name)
        parts = self.server.uploads[self.query["uploadId"]]
        if self.command == "PUT":
            parts[int(self.query["partNumber"])] = self.body
            return 200, {"ETag": etag(self.body)}, ""
        if self.command == "POST":
            sizes = [len(parts[number]) for number in sorted(parts)]
            require(len(set(sizes[:-1])) == 1 and 0 < sizes[-1] <= sizes[0], 400, "InvalidPart")
            self.server.part_sizes.append(sizes)
            self.replace(key, b"".join(parts[number] for number in sorted(parts)))
        return xml(ETag='"whole"')

    def kms(self):
        self.authenticate("kms")
        request = json.loads(self.body)
        key = self.server.aliases.get(request.get("KeyId"), request.get("KeyId"))
        if "Plaintext" in request:
            blob = base64.b64encode(os.urandom(24)).decode()
            self.server.ciphertexts[blob] = (key, request["Plaintext"])
            return {"CiphertextBlob": blob, "KeyId": key}
        maker, plaintext = self.server.ciphertexts[request["CiphertextBlob"]]
        require(key in (None, maker), 400, "IncorrectKeyException")
        require(maker not in self.server.revoked, 400, "DisabledException")
        return {"Plaintext": plaintext, "KeyId": maker}

    def sts(self):
        form = dict(urllib.parse.parse_qsl(self.body.decode()))
        if form["Action"] == "AssumeRole":
            form["signer"] = self.authenticate("sts")
        else:
            require(form["WebIdentityToken"] == self.server.token, 400, "InvalidIdentityToken")
        self.server.role_requests.append(form)
        return f"<Credentials>{xml(**self.server.issue('role'))}</Credentials>"

    def agent_answer(self, source):
        keys = self.server.issue(source)
        return {"Code": "Success", "Token": keys.pop("SessionToken"), **keys}

    def container(self):
        require(self.headers["Authorization"] == self.server.token, 401, "Unauthorized")
        return self.agent_answer("container")

    def instance(self):
        if self.resource == "/latest/api/token":
            require(self.command == "PUT" and "X-aws-ec2-metadata-token-ttl-seconds" in self.headers, 400, "")
            return "session"
        require(self.headers["X-aws-ec2-metadata-token"] == "session" or self.server.allows_version_1, 401, "")
        role = self.resource.removeprefix("/latest/meta-data/iam/security-credentials/")
        require(role in ("", "database"), 404, "")
        return self.agent_answer("instance") if role else "database\n"

    def vault(self):
        """A standby, which redirects to the same server."""
        require(self.headers["X-Vault-Token"] == self.server.token, 403, "")
        require("active" in self.query, 307, "", {"Location": f"{self.server.url}{self.resource}?active"})
        request = json.loads(self.body)
        return {"data": {"ciphertext": "vault:v1:" + request["plaintext"]} if "plaintext" in request
                else {"plaintext": request["ciphertext"].removeprefix("vault:v1:")}}
