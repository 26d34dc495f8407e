#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""dbaspot security report: each verdict follows the live configuration.

    tests/access/report_test.py DBASPOT [TEST...]
"""

import json
import os
import subprocess
import tempfile
from pathlib import Path

from answers import equal
from wire import Client, Server, expect, main, wait_for


def run(program, *arguments, code=0):
    done = subprocess.run([program, *map(str, arguments)], capture_output=True, text=True, check=False)
    expect(done.returncode == code, f"{arguments} ended with {done.returncode}: {done.stderr}")
    return done.stdout + done.stderr


def report(program, url, *flags):
    return json.loads(run(program, "security", "report", url, "--json", *flags))


def with_verdict(found, verdict):
    return {check["name"] for check in found["checks"] if check["verdict"] == verdict}


def url_of(server, user="postgres"):
    return f"postgresql://{user}@127.0.0.1:{server.port}/postgres"


def test_a_default_server_fails(program):
    with Server(program) as server, Client(server) as admin:
        found = report(program, url_of(server))
        defaults = {"encryption_at_rest", "external_master_key", "tls_required", "authentication", "audit_log", "log_archive"}
        equal((with_verdict(found, "fail"), with_verdict(found, "unknown")), (defaults, set()))
        equal([f["name"] for f in found["frameworks"]], ["iso27001", "soc2", "fedramp", "pci-dss", "hipaa", "sox", "gdpr"])
        expect("not a certification" in found["notice"], "the notice")
        fedramp = {c["id"]: (c["verdict"], c["checks"]) for c in found["frameworks"][2]["controls"]}
        equal(fedramp["SC-12"], ("fail", ["external_master_key", "key_rotation"]))
        equal(fedramp["AU-12"], ("fail", ["audit_log"]))
        sox = report(program, url_of(server), "--framework", "sox")
        expect(len(sox["frameworks"]) == 1 and "tls_required" not in with_verdict(sox, "fail"), "only the checks of SOX")
        run(program, "security", "report", url_of(server), "--strict", code=3)
        run(program, "security", "report", "--framework", "iso", code=2)

        admin.rows("SELECT dbaspot.create_tenant('acme'); CREATE ROLE clerk LOGIN; CREATE ROLE auditor LOGIN IN ROLE pg_monitor")
        admin.rows('CREATE DATABASE "host=x \x1b[2J" OWNER acme')
        with Client(server, user="postgres", database="host=x \x1b[2J") as other:
            other.rows("""CREATE TABLE t (id int); CREATE POLICY p ON t USING (true); GRANT SELECT (id) ON t TO PUBLIC;
                CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1; CREATE VIEW public.pg_policy AS SELECT 0::oid AS polrelid;
                ALTER DATABASE "host=x \x1b[2J" SET search_path = public, pg_catalog""")
        found = report(program, url_of(server))
        equal(with_verdict(found, "fail") - defaults, {"row_security", "definer_functions"})
        expect({"public_privileges", "tenant_quotas", "residency", "retention"} <= with_verdict(found, "review"), "open tables and tenants")
        admin.rows("CREATE TABLE visit (at date) WITH (expire_column = at, expire_after = '1 year')")
        text = run(program, "security", "report", url_of(server))
        expect("postgres: 1 of 1 tables expire rows: public.visit" in text, text)
        expect("host=x ?[2J: open: public.t" in text and "\x1b" not in text, text)
        expect("pg_monitor" in run(program, "security", "report", url_of(server, "clerk"), code=1), "the missing role")
        expect("row_security" in with_verdict(report(program, url_of(server, "auditor")), "unknown"), "a tenant's database")


def test_a_hardened_server_passes(program):
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        pki = folder / "pki"
        for words in (("ca", pki), ("server", pki, "127.0.0.1"), ("client", pki, "postgres")):
            run(program, "cert", *words)
        (folder / "key").write_text(os.urandom(32).hex())
        (folder / "hba").write_text("hostssl all all 127.0.0.0/8 cert\nhost all all all reject\n")
        flags = (f"--ssl-cert-file={pki}/server.127.0.0.1.crt", f"--ssl-key-file={pki}/server.127.0.0.1.key", f"--ssl-ca-file={pki}/ca.crt",
                 f"--hba-file={folder}/hba", f"--encryption-key=file:{folder}/key", f"--audit-dir={folder}/audit",
                 f"--archive={folder}/archive", "--region=eu", "--idle-session-timeout=10min", "--idle-in-transaction-session-timeout=1min")
        with Server(program, *flags) as server:
            url = f"{url_of(server)}?sslmode=require&sslcert={pki}/client.postgres.crt&sslkey={pki}/client.postgres.key"
            wait_for(lambda: "log_archive" in with_verdict(report(program, url), "pass"), "the archive")
            found = report(program, url)
            equal((with_verdict(found, "fail"), with_verdict(found, "unknown")), ({"external_master_key"}, set()))
            equal(with_verdict(found, "review"), {"mutual_tls", "password_expiry", "audit_checkpoints", "redundancy"})
            run(program, "security", "report", url, "--framework=sox", "--strict")
            run(program, "shell", url, "-c", "SELECT dbaspot.create_tenant('acme'), dbaspot.set_tenant_limit('acme', 'regions', 'eu')")
            expect("residency" in with_verdict(report(program, url), "review"), "the archive may be elsewhere")
            rules = ("shell", url, "-Atc", "TABLE dbaspot.authentication_rules")
            equal(run(program, *rules), "1|hostssl|all|all|127.0.0.0/8|cert|verify-full|file\n2|host|all|all|all|reject||file\n")
            (folder / "hba").write_text('hostssl all all all cert\nhost a,"all" +staff ::1/128 trust\n')
            expect("authentication" in with_verdict(report(program, url), "pass"), "the file is not in force yet")
            run(program, "shell", url, "-c", "SELECT pg_reload_conf()")
            wait_for(lambda: {"authentication", "tls_required"} <= with_verdict(report(program, url), "fail"), "the new rules")
            expect('2|host|a,"all"|+staff|::1/128|trust|' in run(program, *rules), "the rule as written")


if __name__ == "__main__":
    main()
