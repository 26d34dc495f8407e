# SPDX-License-Identifier: Apache-2.0
"""Installs the gateway's Helm chart in a real Kubernetes API server on loopback, which checks its objects and its rights.

The test is the kubelet: it runs each Job's command as a local process, on a loopback address of its own."""

import contextlib
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import urllib.error
import urllib.request

import yaml
from programs import ROOT, output, running

# isort: split
import certificates
import web
from web import equal, nodes, wait_for

PATHS = {"ConfigMap": "api/v1/{}/configmaps", "ServiceAccount": "api/v1/{}/serviceaccounts", "Service": "api/v1/{}/services",
         "Role": "apis/rbac.authorization.k8s.io/v1/{}/roles", "RoleBinding": "apis/rbac.authorization.k8s.io/v1/{}/rolebindings",
         "Deployment": "apis/apps/v1/{}/deployments", "Job": "apis/batch/v1/{}/jobs", "Claim": "api/v1/{}/persistentvolumeclaims"}


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Kubernetes(nodes.Cluster):
    def __init__(self, program, stack):
        super().__init__(program, size=0)
        here, self.port, store_port = self.directory, free_port(), free_port()
        certificates.Certificates(here)
        self.secret("cluster-secret")
        for name, text in (("password", web.PASSWORD), ("token", "gateway"), ("namespace", "default"),
                           ("tokens", "admin,admin,1,system:masters\ngateway,system:serviceaccount:default:db,2\n")):
            (here / name).write_text(text)
        stack.enter_context(running(here / "etcd.log", "etcd", "--data-dir", here / "etcd", "--listen-peer-urls", f"http://127.0.0.1:{free_port()}",
                                    *(f"--{kind}-client-urls=http://127.0.0.1:{store_port}" for kind in ("listen", "advertise"))))
        stack.enter_context(running(
            here / "api.log", "kube-apiserver", f"--etcd-servers=http://127.0.0.1:{store_port}", "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--secure-port={self.port}", "--authorization-mode=RBAC",
            f"--tls-cert-file={here}/server.crt", f"--tls-private-key-file={here}/server.key", f"--token-auth-file={here}/tokens",
            f"--service-account-key-file={here}/ca.crt", f"--service-account-signing-key-file={here}/ca.key",
            "--service-account-issuer=https://127.0.0.1", "--service-cluster-ip-range=10.0.0.0/24"))
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=here / "ca.crt")))
        self.pods, self.schedules = {}, True

        def answers():
            with contextlib.suppress(OSError):
                return self.call("api/v1/namespaces/default")
        wait_for(answers, "the API server", 200)

    def call(self, path, body=None, method=None):
        request = urllib.request.Request(f"https://127.0.0.1:{self.port}/{path}?fieldValidation=Strict", body and json.dumps(body).encode(),
                                         {"Authorization": "Bearer admin", "Content-Type": "application/json"}, method=method)
        with self.opener.open(request, timeout=60) as answer:
            return json.load(answer)

    def objects(self, kind, body=None):
        return self.call(PATHS[kind].format("namespaces/default"), body)

    def run_pod(self, spec):
        node, container = self.new(), spec["containers"][0]
        claims = [volume["persistentVolumeClaim"]["claimName"] for volume in spec["volumes"] if "persistentVolumeClaim" in volume]
        web.expect(set(claims) <= {claim["metadata"]["name"] for claim in self.objects("Claim")["items"]}, "no such claim")
        volume = self.directory / claims[0] if claims else node.disk
        volume.mkdir(exist_ok=True)

        def localize(text):
            text = text.replace("$(POD_IP)", node.host).replace("0.0.0.0", node.host).replace(":5432", f":{nodes.CLIENT_PORT}")
            return re.sub(r"(^|=)/(secret|launch)\b", rf"\1{self.directory}", text)

        environment = {**os.environ, **{entry["name"]: localize(entry.get("value", "")) for entry in container["env"]},
                       "PATH": f"{os.path.dirname(self.program)}:{ROOT}/packaging/container:{os.environ['PATH']}",
                       "BIND_ADDRESS": node.host, "SQL_PORT": str(nodes.CLIENT_PORT), "VOLUME": volume, "TMPDIR": node.disk,
                       "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(self.port), "SERVICE_ACCOUNT_DIR": self.directory}
        with open(node.log, "ab") as log:
            node.process = subprocess.Popen(list(map(localize, container["command"])), stdout=log, stderr=log, env=environment)
        return node

    def run_jobs(self, stop):
        while not stop.wait(0.1):
            for job in self.objects("Job")["items"]:
                name, uid = job["metadata"]["name"], job["metadata"]["uid"]
                if uid not in self.pods and self.schedules:
                    self.pods[uid] = self.run_pod(job["spec"]["template"]["spec"])
                ready = int(uid in self.pods and self.pods[uid].process.poll() is None)
                if ready != job["status"].get("ready", 0):
                    job["status"].update(active=ready, ready=ready)
                    with contextlib.suppress(urllib.error.HTTPError):  # it has been replaced
                        self.call(f"{PATHS['Job'].format('namespaces/default')}/{name}/status", job, "PUT")

    def install(self, values):
        text = output("helm", "template", "db", ROOT / "packaging/helm/dbaspot-gateway", "--namespace", "default", "--kube-version", "1.32.0",
                      "--set", f"image=dbaspot,secret=db,plaintext=true,objectStore={self.directory}/store,suspendAfter=5s,{values}",
                      env={**os.environ, "KUBECONFIG": os.devnull})
        made = {item["kind"]: self.objects(item["kind"], item) for item in yaml.safe_load_all(text)}
        for name, manifest in made["ConfigMap"]["data"].items():
            (self.directory / name).write_text(manifest)
        gateway = self.run_pod(made["Deployment"]["spec"]["template"]["spec"])
        wait_for(lambda: "gateway listening" in gateway.text(), "the gateway")
        return gateway


@contextlib.contextmanager
def installed(program, values):
    with contextlib.ExitStack() as stack:
        stop = threading.Event()
        cluster = Kubernetes(program, stack)
        kubelet = threading.Thread(target=cluster.run_jobs, args=(stop,))
        with cluster:
            kubelet.start()
            try:
                yield cluster, cluster.install(values)
            finally:
                stop.set()
                kubelet.join()


def psql(gateway, *statements, options="", password=web.PASSWORD):
    return subprocess.run(["psql", gateway.url, "-qAt", *(f"--command={text}" for text in statements)], capture_output=True, text=True, check=False,
                          timeout=200, env={**os.environ, "PGPASSWORD": password, "PGOPTIONS": options}).stdout.strip()


def await_sleep(cluster):
    """The pod of a reader that the gateway has just asked for may start meanwhile."""
    ended = []
    while running := [pod for pod in list(cluster.pods.values()) if pod not in ended]:
        ended += running
        equal([pod.exit_code() for pod in running], [0] * len(running))


def test_a_branch_sleeps_without_a_volume(program):
    with installed(program, "gateways=1,defaultBranch=main") as (cluster, gateway):
        equal(psql(gateway, "SELECT 1", password="wrong"), "")
        equal(psql(gateway, "CREATE TABLE t AS SELECT 1", "SELECT dbaspot_create_branch('my-dev') IS NOT NULL", "SHOW commit_to"), "t\nstore")
        equal(psql(gateway, "INSERT INTO t VALUES (2)", "SELECT count(*) FROM t", options="-c branch=my-dev"), "2")
        await_sleep(cluster)
        equal((psql(gateway, "SELECT count(*) FROM t"), len(cluster.pods), cluster.objects("Claim")["items"]), ("1", 3, []))


def test_jobs_that_do_not_start_do_not_pile_up(program):
    with installed(program, "gateways=1,wakeTimeout=2s") as (cluster, gateway):
        cluster.schedules, seen = False, set()

        def is_replaced():
            equal(psql(gateway, "SELECT 1"), "")
            job, = cluster.objects("Job")["items"]
            seen.add(job["metadata"]["uid"])
            return len(seen) == 3
        wait_for(is_replaced, "the third job")
        cluster.schedules = True
        wait_for(lambda: psql(gateway, "SELECT 1") == "1", "the wake")
        await_sleep(cluster)


def test_readers_are_pods_too(program):
    with installed(program, "maxReaders=1,settings.threads=1") as (cluster, gateway):
        reading = "-c default_transaction_read_only=on"
        psql(gateway, "CREATE TABLE t AS SELECT 7")
        busy = threading.Thread(target=psql, args=(gateway, "SET statement_timeout = '20s'", "SELECT count(*) FROM generate_series(1, 1e14::int8)"),
                                kwargs={"options": reading})
        busy.start()
        wait_for(lambda: psql(gateway, "SELECT *, dbaspot_cluster_node() FROM t", options=reading) == "7|2", "a reader")
        busy.join()
        await_sleep(cluster)
        equal((psql(gateway, "TABLE t"), len(cluster.objects("Claim")["items"])), ("7", 1))


web.wire.main()
