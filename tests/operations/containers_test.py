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


def render(replicas, tls="tlsSecret=tls"):
    text = output("helm", "template", "db", ROOT / "packaging/helm/dbaspot", "--namespace", "test", "--kube-version", "1.32.0",
                  "--set", f"image=dbaspot,secret=db,{tls},replicas={replicas}", env={**os.environ, "KUBECONFIG": os.devnull})
    output("kubernetes-validate", "--strict", "-", input=text)
    return {item["kind"]: item["spec"]["template"]["spec"]["containers"][0]
            for item in yaml.safe_load_all(text) if "template" in item["spec"]}


class Machines(nodes.Cluster):
    def __init__(self, program):
        super().__init__(program, size=0)
        self.secret("cluster-secret")
        (self.directory / "password").write_text(web.PASSWORD)
        self.certificates = certificates.Certificates(self.directory)
        for suffix in ("crt", "key"):
            shutil.copyfile(self.directory / f"server.{suffix}", self.directory / f"tls.{suffix}")

    def localize(self, text):
        text = re.sub(r"\bnode(\d)|db-(\d|%s)\.db-nodes\.test\.svc", rf"{self.network}.1\1\2", text)
        return re.sub(r"^/(secret|tls|run/secrets)", str(self.directory), text)

    def environment(self, variables):
        return {**os.environ, **{name: self.localize(value) for name, value in variables.items()},
                "PATH": f"{os.path.dirname(self.program)}:{ROOT}/packaging/container:{os.environ['PATH']}",
                "SQL_PORT": str(nodes.CLIENT_PORT), "CLUSTER_PORT": str(nodes.CLUSTER_PORT), "HTTP_PORT": str(web.HTTP_PORT)}

    def start(self, node, command, variables):
        environment = self.environment(variables)
        node.http = (environment["NODE_HOST"], web.HTTP_PORT)
        with open(node.log, "ab") as log:
            node.process = subprocess.Popen(command, stdout=log, stderr=log, env={
                **environment, "BIND_ADDRESS": node.http[0], "VOLUME": node.disk, "TMPDIR": node.disk})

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
        output(*map(machines.localize, job["command"]), env=machines.environment(variables_of(job)))
        pods[3].exit_code()
        equal(api.rows("SELECT DISTINCT zone FROM dbaspot.shards, unnest(replicas) r LEFT JOIN dbaspot.nodes ON id = r ORDER BY 1"),
              [["zone-0"], ["zone-1"], ["zone-2"]])

        for node in pods[:3]:
            node.stop()
        await_members(start(0, 1, 2), 3)

        pods[0].kill()
        shutil.rmtree(pods[0].disk)  # the founder must not found a second cluster
        api = start(0)
        await_members(api, 3)
        equal(api.rows("SELECT count(*) FROM t"), [["1000"]])


def test_compose(program):
    services = json.loads(output(ROOT / "build/operations/tools/bin/docker-compose", "config", "--format", "json", cwd=ROOT))["services"]
    command = json.loads(re.search(r"^CMD (.*)", (ROOT / "Dockerfile").read_text(), re.M)[1])
    with Machines(program) as machines:
        for service in services.values():
            machines.start(machines.new(), command, service["environment"])
        await_members(machines.connect(machines.nodes[-1]), 3)


web.wire.main()
