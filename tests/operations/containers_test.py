# SPDX-License-Identifier: Apache-2.0
"""Validates the Helm chart and the Compose file, and runs their commands as local processes.

Host names become loopback addresses, and mounts become directories. No container engine is used."""

import json
import os
import re
import shutil
import subprocess

import yaml
from programs import ROOT, output

# isort: split
import certificates
import web
from web import Api, equal, nodes, wait_for


def manifests(*values):
    text = output("helm", "template", "db", ROOT / "packaging/helm/dbaspot", "--namespace", "test", "--kube-version", "1.32.0",
                  "--set", ",".join(("image=dbaspot,secret=db", *values)), env={**os.environ, "KUBECONFIG": os.devnull})
    output("kubernetes-validate", "--strict", "-", input=text)
    return {item["kind"]: item["spec"] for item in yaml.safe_load_all(text) if "template" in item["spec"]}


def render(replicas, values="tlsSecret=tls"):
    return {kind: spec["template"]["spec"]["containers"][0] for kind, spec in manifests(values, f"replicas={replicas}").items()}


class Machines(nodes.Cluster):
    def __init__(self, program):
        super().__init__(program, size=0)
        self.secret("cluster-secret")
        (self.directory / "password").write_text(web.PASSWORD)
        self.certificates = certificates.Certificates(self.directory)
        for suffix in ("crt", "key"):
            shutil.copy(self.directory / f"server.{suffix}", self.directory / f"tls.{suffix}")

    def localize(self, text):
        text = re.sub(r"\bnode(\d)|db-(\d|%s)\.db-nodes\.test\.svc", rf"{self.network}.1\1\2", text)
        return re.sub(r"(^|[=:])/(secret|tls|keys|run/secrets)", rf"\1{self.directory}", text)

    def environment(self, variables):
        return {**os.environ, **{name: self.localize(value) for name, value in variables.items()},
                "PATH": f"{os.path.dirname(self.program)}:{ROOT}/packaging/container:{os.environ['PATH']}",
                "SQL_PORT": str(nodes.CLIENT_PORT), "CLUSTER_PORT": str(nodes.CLUSTER_PORT), "HTTP_PORT": str(web.HTTP_PORT)}

    def start(self, node, command, variables, is_new_pod=True):
        environment = self.environment(variables)
        node.http = (environment["NODE_HOST"], web.HTTP_PORT)
        node.environment = {**environment, "BIND_ADDRESS": node.http[0], "VOLUME": node.disk, "TMPDIR": node.disk / "tmp"}
        if is_new_pod:
            shutil.rmtree(node.disk / "tmp", ignore_errors=True)
        with open(node.log, "ab") as log:
            node.process = subprocess.Popen([self.localize(word) for word in command], stdout=log, stderr=log, env=node.environment)

    def run_job(self, job):
        output(*map(self.localize, job["command"]), env={**self.environment(variables_of(job)), "TMPDIR": self.directory})

    def connect(self, node, path="/readyz", tls=None):
        def is_ready():
            web.expect(node.is_running(), "a node has ended")
            try:
                return Api(node, token="", tls=tls).call(f"GET {path}")[0] == 200
            except OSError:
                return False
        wait_for(is_ready, path)
        return Api(node, tls=tls)


def variables_of(container, ordinal=0):
    fields = {"metadata.name": f"db-{ordinal}", "metadata.labels['topology.kubernetes.io/zone']": f"zone-{ordinal}"}
    variables = {}
    for entry in container["env"]:
        value = entry.get("value") or fields[entry["valueFrom"]["fieldRef"]["fieldPath"]]
        variables[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], value)
    return variables


def await_members(api, count):
    wait_for(lambda: api.rows("SELECT count(*)::int, bool_and(live), sum((role <> 'learner')::int)::int FROM dbaspot.nodes",
                              consistency="eventual") == [[count, True, 3]], f"{count} members")


def test_chart(program):
    pod, job = render(4)["StatefulSet"], render(3, "plaintext=true")["Job"]
    with Machines(program) as machines:
        tls = machines.certificates.context()
        tls.check_hostname = False
        pods = [machines.new() for _ in range(4)]

        def start(*ordinals):
            for ordinal in ordinals:
                machines.start(pods[ordinal], pod["command"], variables_of(pod, ordinal))
            return machines.connect(pods[0], pod["readinessProbe"]["httpGet"]["path"], tls)

        api = start(0, 1, 2, 3)
        await_members(api, 4)
        api.rows("CREATE TABLE t (n int PRIMARY KEY) WITH (shard_key = 'n', shards = 8, replicas = 3)")
        api.rows("INSERT INTO t SELECT generate_series(1, 1000)")
        machines.run_job(job)
        pods[3].exit_code()
        equal(api.rows("SELECT DISTINCT zone FROM dbaspot.shards, unnest(replicas) r LEFT JOIN dbaspot.nodes ON id = r ORDER BY 1"),
              [["zone-0"], ["zone-1"], ["zone-2"]])

        machines.start(pods[3], pod["command"], variables_of(pod, 3), is_new_pod=False)
        equal(pods[3].exit_code(), 1)  # it must not join again just before it is deleted

        for node in pods[:3]:  # to zero, and back with the volumes that were kept
            node.stop()
        await_members(start(0, 1, 2, 3), 4)
        web.expect((pods[3].disk / "removed").is_dir(), "the removed node's directory was not set aside")
        machines.run_job(job)
        pods[3].exit_code()

        pods[0].kill()
        shutil.rmtree(pods[0].disk)  # the founder must not found a second cluster
        api = start(0)
        await_members(api, 3)
        equal(api.rows("SELECT count(*) FROM t"), [["1000"]])


def test_chart_defaults(_):
    equal(manifests("plaintext=true")["StatefulSet"]["persistentVolumeClaimRetentionPolicy"],
          {"whenDeleted": "Retain", "whenScaled": "Retain"})
    for given, seconds in (("null", "300"), ("0", "0")):
        equal(render(3, f"plaintext=true,stopWaitSeconds={given}")["StatefulSet"]["lifecycle"]["preStop"]["exec"]["command"][-1], seconds)
    for resources, threads in (("requests.cpu=3", "3"), ("requests.cpu=2500m", "3"), ("limits.cpu=4", None), ("requests=null", None)):
        equal(variables_of(render(3, f"plaintext=true,resources.{resources}")["StatefulSet"]).get("DBASPOT_THREADS"), threads)


def test_chart_with_encryption_mutual_tls_and_a_rolling_update(program):
    values = ("tlsSecret=tls,settings.encryption_key=file:/keys/master,settings.ssl_mutual=true,settings.ssl_ca_file=/tls/ca.crt,"
              "volumes[0].name=keys,volumes[0].secret.secretName=keys,volumeMounts[0].name=keys,volumeMounts[0].mountPath=/keys,"
              "serviceAccountName=db,env[0].name=AWS_REGION,env[0].value=eu-west-1")
    specs = {kind: spec["template"]["spec"] for kind, spec in manifests(values).items()}
    pod, job = specs["StatefulSet"]["containers"][0], specs["Job"]["containers"][0]
    equal((specs["StatefulSet"]["volumes"][-1]["name"], pod["volumeMounts"][-1]["mountPath"]), ("keys", "/keys"))
    with Machines(program) as machines:
        (machines.directory / "master").write_text("5a" * 32)
        pods = [machines.new() for _ in range(3)]

        def passes(node, probe):
            web.expect(node.is_running(), "a node has ended")
            return subprocess.run(pod[probe]["exec"]["command"], env=node.environment, capture_output=True, check=False).returncode == 0

        for ordinal in (1, 2, 0):
            machines.start(pods[ordinal], pod["command"], variables_of(pod, ordinal))
            wait_for(lambda node=pods[ordinal]: passes(node, "startupProbe"), "the start")
            web.expect(ordinal == 0 or not passes(pods[ordinal], "readinessProbe"), "ready without a cluster")
        for node in pods:
            wait_for(lambda node=node: passes(node, "readinessProbe") and passes(node, "livenessProbe"), "the probes")
            web.expect((node.data / "key").exists(), "the directory is not encrypted")
        machines.run_job(job)

        hook = pod["lifecycle"]["preStop"]["exec"]["command"]
        output(*hook, env=pods[0].environment)
        pods[0].stop()
        wait_for(lambda: "is not safe" in subprocess.run([*hook[:-1], "0"], env=pods[1].environment, capture_output=True, text=True,
                                                         check=False).stderr, "the refusal")
        with subprocess.Popen(hook, env=pods[1].environment) as waiting:
            machines.start(pods[0], pod["command"], variables_of(pod, 0))
            equal(waiting.wait(), 0)
        web.expect("listening" in pods[0].text().split("listening", 1)[1], "the hook has not waited for the restart")


def test_a_lone_container_is_created_with_its_settings(program):
    with Machines(program) as machines:
        (machines.directory / "master").write_text("5a" * 32)
        (machines.directory / "config").write_text(f"encryption_key_file = {machines.directory}/master\n")
        for flags in (["--config", "/keys/config"], ["--encryption_key_file", "/keys/master", "--audit-dir=/keys/audit"]):
            node = machines.new()
            node.http = (node.host, web.HTTP_PORT)
            environment = machines.environment({"PASSWORD_FILE": "/secret/password", "DBASPOT_HTTP_TLS": "off"})
            with open(node.log, "ab") as log:
                node.process = subprocess.Popen(["dbaspot", "container", *map(machines.localize, flags)], stdout=log, stderr=log, env={
                    **environment, "BIND_ADDRESS": node.host, "VOLUME": node.disk, "TMPDIR": node.disk})
            equal(machines.connect(node).rows("SELECT provider FROM dbaspot.encryption_keys"), [["file"]])


def test_compose(program):
    services = json.loads(output(ROOT / "build/operations/tools/bin/docker-compose", "config", "--format", "json", cwd=ROOT))["services"]
    command = json.loads(re.search(r"^CMD (.*)", (ROOT / "Dockerfile").read_text(), re.M)[1])
    with Machines(program) as machines:
        for service in services.values():
            machines.start(machines.new(), command, service["environment"])
        await_members(machines.connect(machines.nodes[-1]), 3)


web.wire.main()
