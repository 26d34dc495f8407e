# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus scrapes a cluster and evaluates the shipped rules and Grafana queries."""

import json
import os
import re
import urllib.parse
import urllib.request

import yaml
from programs import ROOT, output, running

# isort: split
import web
from web import equal, expect, wait_for

RULES = ROOT / "packaging/monitoring/alerts.yml"


def get(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
            return response.read().decode()
    except OSError:
        return ""


def shipped_queries():
    """Those of the panels, and those of the alerts without their thresholds."""
    for panel in json.loads(RULES.with_name("grafana.json").read_text())["panels"]:
        for target in panel["targets"]:
            yield target["expr"].replace("$job", "dbaspot").replace("$__rate_interval", "1m")
    for rule in yaml.safe_load(RULES.read_text())["groups"][0]["rules"]:
        yield rule["expr"].rsplit(" ", 2)[0]


def test_prometheus(program):
    with web.Cluster(program) as cluster:
        home, address, nodes = cluster.directory, f"{cluster.network}.100:29090", cluster.roles()
        output("promtool", "check", "metrics", input=web.Api(nodes[0]).ok("GET /metrics"))
        output("promtool", "check", "rules", RULES)
        (home / "config.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": [str(RULES)],
            "scrape_configs": [{"job_name": "dbaspot", "static_configs": [{"targets": ["{}:{}".format(*n.http) for n in nodes]}]}]}))

        def values(query):
            nodes[2].local("SELECT 1")
            answer = get(f"http://{address}/api/v1/query?query={urllib.parse.quote(query)}")
            return answer and [r["value"][1] for r in json.loads(answer)["data"]["result"] if r["value"][1] != "NaN"]

        with running(home / "prometheus.log", "prometheus", f"--config.file={home}/config.yml",
                     f"--storage.tsdb.path={home}/tsdb", f"--web.listen-address={address}"):
            for query in shipped_queries():
                wait_for(lambda query=query: values(query), query)
            wait_for(lambda: values("sum(dbaspot_leader) + sum(dbaspot_ready)") == ["4"], "one leader of three ready nodes")
            equal(values('ALERTS{alertname!="DbaspotDiskFilling"}'), [])
            for node, alert in zip(nodes, ["DbaspotNodeDown", "DbaspotNotReady"], strict=False):
                node.kill()
                wait_for(lambda alert=alert: values(f'ALERTS{{alertname="{alert}"}}'), alert)


def test_postgres_exporter(program):
    with web.Cluster(program, size=2) as cluster:
        cluster.leader().rows("GRANT pg_monitor TO clerk; CREATE TABLE t (n int PRIMARY KEY)")
        log, address = cluster.directory / "exporter.log", f"{cluster.network}.100:29187"
        for node in cluster.nodes:
            source = node.url.replace("postgres@", "clerk@") + "?sslmode=disable"
            with running(log, "prometheus-postgres-exporter", f"--web.listen-address={address}",
                         env={**os.environ, "DATA_SOURCE_NAME": source}):
                wait_for(lambda: get(f"http://{address}/metrics"), "the exporter")
                text = get(f"http://{address}/metrics")
            equal([line for line in log.read_text().splitlines() if "err=" in line and "config" not in line], [])
            equal(set(re.findall(r"^pg_scrape_collector_success\S* (.*)", text, re.M)), {"1"})
            for start in ("pg_up 1", "pg_exporter_last_scrape_error 0", "pg_stat_database_xact_commit", "pg_settings_max_connections"):
                expect(f"\n{start}" in text, start)


web.wire.main()
