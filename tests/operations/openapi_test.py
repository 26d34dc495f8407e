# SPDX-License-Identifier: Apache-2.0
"""Schemathesis generates requests from the OpenAPI document: no 5xx, and answers as described."""

from programs import output

# isort: split
import web


def test_generated_requests(program):
    with web.Server(program, "--http-timeout", "2s") as server:
        server.rows("CREATE TABLE item (id int PRIMARY KEY, name text); INSERT INTO item VALUES (1); GRANT ALL ON item TO clerk")
        token = web.Api(server, "clerk").token
        for selection in (["--exclude-path"], ["--phases", "coverage,fuzzing", "--include-path"]):  # logging out would end the rest
            print(output("schemathesis", "run", f"{web.base_url(server)}/v1/openapi.json", *selection, "/v1/logout",
                         "--header", f"Authorization: Bearer {token}", "--max-examples", "50", "--checks",
                         "not_a_server_error,content_type_conformance,response_schema_conformance", cwd=server.directory)[-400:])
        web.equal(web.Api(server).metric("http_server_errors_total"), 0)


web.wire.main()
