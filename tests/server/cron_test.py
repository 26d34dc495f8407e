#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scheduled jobs on one server and in a cluster. A test that expects a job not to run waits for another one that does.

    tests/server/cron_test.py DBASPOT [TEST...]
"""

import contextlib
import pathlib
import shutil
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "cluster"))
sys.dont_write_bytecode = True

from nodes import STEADY, Cluster  # noqa: E402
from wire import Client, Server, error_of, expect, main, wait_for  # noqa: E402

SLEEPS = "SELECT pg_sleep(600)"


class Killed(Exception):
    """Leaves a server's block, which kills the server."""


def equal(found, wanted):
    expect(found == wanted, f"{found} is not {wanted}")


def outcome(client, name):
    """The status and the first line of the message of the job's first run, once that has ended."""
    query = ("SELECT status, split_part(return_message, E'\\n', 1) FROM cron.job_run_details JOIN cron.job USING (jobid) "
             f"WHERE jobname = '{name}' AND status <> 'running' ORDER BY runid")
    wait_for(lambda: client.rows(query), f"a run of {name}")
    return client.rows(query)[0]


def await_sleeper(client):
    query = f"SELECT pid FROM pg_stat_activity WHERE query = '{SLEEPS}' AND state = 'active' AND application_name = 'pg_cron'"
    wait_for(lambda: client.rows(query), "the sleeping job")
    return client.value(query)


def await_passes(client):
    """Until the scheduler has had several turns."""
    runs = "SELECT runs FROM dbaspot.jobs WHERE name = 'cron'"
    first = int(client.value(runs))
    wait_for(lambda: int(client.value(runs)) > first + 12, "the scheduler")


def test_runs(program):
    with Server(program) as server, Client(server) as c:
        c.rows("CREATE DATABASE other")
        c.rows("""CREATE EXTENSION pg_cron; CREATE ROLE ann LOGIN; CREATE ROLE gone LOGIN; GRANT USAGE ON SCHEMA cron TO ann;
            ALTER ROLE ann SET statement_timeout = '1min'; CREATE TABLE log (who text, timeout text); GRANT INSERT ON log TO ann;
            CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'""")
        commands = {"who": ("INSERT INTO log SELECT session_user, current_setting('statement_timeout')", "succeeded", "INSERT 0 1"),
                    "rows": ("VALUES (1), (2)", "succeeded", "2 rows"), "vacuum": ("VACUUM log", "succeeded", "VACUUM"),
                    "call": ("CALL commits()", "succeeded", "CALL"),
                    "denied": ("TABLE log", "failed", "ERROR:  permission denied for table log"),
                    "climbs": ("SET SESSION AUTHORIZATION postgres", "failed", "ERROR:  permission denied to set session authorization"),
                    "slow": (f"SET statement_timeout = 10; {SLEEPS}", "failed", "ERROR:  canceling statement due to statement timeout"),
                    "open": ("BEGIN", "failed", "ERROR:  the job's transaction was left open, and rolled back"),
                    "copy": ("COPY log FROM STDIN", "failed", "ERROR:  a job cannot COPY to or from a client")}
        with Client(server, user="ann") as ann:
            for name, (command, _, _) in commands.items():
                ann.rows(f"SELECT cron.schedule('{name}', '1 second', $${command}$$)")
            c.rows("""SELECT cron.schedule_in_database('there', '1 second', 'CREATE TABLE IF NOT EXISTS made ()', 'other'),
                cron.schedule_in_database('locked out', '1 second', 'SELECT', 'postgres', 'gone'),
                cron.schedule_in_database('inactive', '1 second', 'SELECT', 'postgres', active => false); ALTER ROLE gone NOLOGIN""")
            for name, (_, *wanted) in commands.items():
                equal(outcome(ann, name), wanted)
            equal(ann.rows("SELECT DISTINCT username FROM cron.job_run_details"), [["ann"]])
        equal(c.rows("SELECT DISTINCT * FROM log"), [["ann", "1min"]])
        equal(outcome(c, "there"), ["succeeded", "CREATE TABLE"])
        equal(outcome(c, "locked out"), ["failed", 'ERROR:  role "gone" is not permitted to log in'])
        equal(c.rows("SELECT FROM cron.job_run_details JOIN cron.job USING (jobid) WHERE NOT active"), [])
        with Client(server, database="other") as other:
            other.rows("TABLE made")


def test_a_tenant_stays_in_its_database(program):
    with Server(program) as server, Client(server) as c:
        c.rows("SELECT dbaspot.create_tenant('acme'); ALTER ROLE acme LOGIN; CREATE ROLE stranger")
        c.rows("CREATE DATABASE acme OWNER acme")
        with Client(server, database="acme") as admin, Client(server, user="acme", database="acme") as tenant:
            admin.rows("CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO acme; GRANT ALL ON ALL FUNCTIONS IN SCHEMA cron TO acme")
            tenant.rows("SELECT cron.schedule('look', '1 second', $$SELECT FROM pg_roles WHERE rolname = 'stranger'$$)")
            equal(outcome(tenant, "look"), ["succeeded", "0 rows"])
            expect(error_of(tenant.run("SELECT cron.alter_job(1, database => 'postgres')")), "a job left its tenant")


def test_stopping_and_restarting(program):
    with tempfile.TemporaryDirectory() as directory:
        with contextlib.suppress(Killed), Server(program, directory=directory) as server, Client(server) as c:
            c.rows(f"CREATE EXTENSION pg_cron; SELECT cron.schedule('sleeper', '1 second', '{SLEEPS}'), cron.schedule('boot', '@reboot', 'SELECT')")
            pid = await_sleeper(c)
            await_passes(c)
            equal(c.rows("SELECT job_pid, status FROM cron.job_run_details"), [[pid, "running"]])
            equal(c.value(f"SELECT pg_cancel_backend({pid})"), "t")
            equal(outcome(c, "sleeper"), ["failed", "ERROR:  canceling statement due to user request"])
            await_sleeper(c)
            raise Killed
        with Server(program, directory=directory) as server, Client(server) as c:
            equal(outcome(c, "boot"), ["succeeded", "1 row"])
            await_sleeper(c)
            c.rows("SELECT cron.unschedule('sleeper')")
            wait_for(lambda: c.rows("SELECT FROM cron.job_run_details WHERE status = 'running'") == [], "the cancellation")
            equal(c.rows("SELECT return_message FROM cron.job_run_details WHERE jobid = 1 ORDER BY runid OFFSET 1"),
                  [["server restarted"], ["job canceled"]])
            c.rows(f"SELECT cron.schedule('1 second', '{SLEEPS}')")
            await_sleeper(c)  # the server must stop nevertheless


def test_copies_run_nothing(program):
    count = "SELECT count(*) FROM cron.job_run_details"
    with tempfile.TemporaryDirectory() as original, tempfile.TemporaryDirectory() as copy:
        with Server(program, "--cron-launch-active-jobs=off", directory=original) as server, Client(server) as c:
            c.rows("CREATE DATABASE app")
            with Client(server, database="app") as app:
                app.rows("CREATE EXTENSION pg_cron; SELECT cron.schedule('tick', '1 second', 'SELECT')")
                await_passes(c)
                equal(app.value(count), "0")
            c.rows("CREATE DATABASE clone TEMPLATE app")
        shutil.copytree(f"{original}/data", f"{copy}/data")
        with Server(program, directory=copy) as server, Client(server, database="app") as app:
            await_passes(app)
            equal(app.rows(f"SELECT dbaspot_is_detached(), ({count})"), [["t", "0"]])
        with Server(program, directory=original) as server:
            with Client(server, database="app") as app, Client(server, database="clone") as clone:
                equal(outcome(app, "tick"), ["succeeded", "1 row"])
                equal(outcome(clone, "tick"), ["failed", "ERROR:  only the database of cron.database_name runs jobs in other databases"])
                equal(error_of(app.run("SELECT cron.schedule_in_database('x', '@daily', 'SELECT', 'postgres')")), "0A000")
            with Client(server) as c:
                c.rows("DROP DATABASE clone")


def test_once_in_a_cluster(program):
    """A second scheduler, or a repeated run, would put two runs into one of the job's intervals."""
    with Cluster(program, flags=STEADY) as cluster:
        leader, follower, _ = cluster.roles()
        follower.rows("CREATE TABLE tick (id serial PRIMARY KEY) WITH (shard_key = id)")
        follower.rows(f"""CREATE EXTENSION pg_cron;
            SELECT cron.schedule('tick', '1 second', 'INSERT INTO tick DEFAULT VALUES'), cron.schedule('sleeper', '1 second', '{SLEEPS}')""")
        done = "SELECT count(*) FROM cron.job_run_details WHERE status = 'succeeded'"
        wait_for(lambda: int(follower.rows(done)[0][0]) >= 2, "runs")
        leader.kill()
        leader = cluster.leader()
        before = int(leader.rows(done)[0][0])
        wait_for(lambda: int(leader.rows(done)[0][0]) >= before + 2, "runs on the new leader")
        equal(leader.rows("SELECT status, return_message FROM cron.job_run_details WHERE jobid = 2 ORDER BY runid"),
              [["failed", "server restarted"], ["running", None]])
        equal(leader.rows(f"""SELECT (SELECT count(*) FROM tick) BETWEEN ({done}) AND count(*),
            count(*) <= 2 + extract(epoch FROM max(start_time) - min(start_time)) FROM cron.job_run_details WHERE jobid = 1"""), [["t", "t"]])


main()
