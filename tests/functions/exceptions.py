# SPDX-License-Identifier: Apache-2.0
"""What compare_test.py leaves out, each with its reason."""

import math
import re

# Patterns that match the start of "name(argument types)".
NOT_COMPARED = {
    "depends on earlier calls (tests/sql/types/large_objects.slt)": r"lo_|loread|lowrite",
    "needs an open cursor (tests/sql/types/xml_mapping.slt)": r"cursor_to_xml",
    "transaction IDs do not age": r"(mxid_)?age\(xid",
    "PostgreSQL does not have it": r"dbaspot_|row\(|row_is_",
    "PostgreSQL has only the special syntax, which tests/generate/objects compares": (
        r"xml(concat|element|forest|parse|pi|root|serialize|_is_document|table|table_not_null)\("),
    "row constructors are compared field by field; see sql/expr/assorted_functions.slt": r"\*[<=>]+\(record",
    "depends on the catalog, the session or the server (tests/sql/catalog)": (
        r"_?pg_(?!size_|typeof)|has_\w+_privilege|\w+_description|to_reg|acl|makeaclitem|current_|"
        r"session_user|getpgusername|version|inet_(client|server)|txid_|set_config|format_type|lastval|"
        r"row_security_active|ts_(stat|parse|token_type)|"
        r"::reg|.*[(,]_?(reg\w+|aclitem|pg_node_tree)[,)]"
    ),
    "VARIADIC in PostgreSQL; compared as the operator -": r"jsonb_delete\(jsonb,_text",
    "the order is arbitrary, and not PostgreSQL's": r"(ts\w+_[lg][te]|[<>]=?)\(ts(vector|query)",
    "runs a query (tests/sql/types/query_rewriting.slt)": r"ts_rewrite\(tsquery,text",
    "handlers, which only have a name": r"\w+handler\(|\w+_validator\(",
    "only runs as a trigger (tests/sql/routine)": r"\w+_trigger(_column)?\(",
    "needs a partitioned table (tests/sql/partition)": r"satisfies_hash_partition",
    "differs from call to call": r"random|setseed|gen_random_uuid|now|timeofday|\w+_timestamp\(\)",
    "type I/O, which SQL cannot call (src/types/io_test.c)": r".*[(,](cstring|internal)|\w+(out|send)\(",
}

# The oid of date_trunc(text, timestamptz, text).
IMMUTABLE_SINCE_16 = {"1284"}

# (reason, pattern in the statement, pattern of "our outcome, PostgreSQL's outcome")
KNOWN_DIFFERENCES = [
    ("PostgreSQL hashes an enum by the oid of its label", r'"hash_array.*"_mood"', "42883 value"),
    ("PostgreSQL does not escape the namespace", r'_to_xml.*\'[^\']*["<>&][^\']*\'::"text"', "value value"),
    ("an empty query or schema name has another error", r'_to_xml\w*"\(\' *\'', "0A000 (42P11|22000)|42602 3F000"),
    ("a state of the wrong length is an internal error in PostgreSQL", r'"float8_(co|regr_)', "value XX000"),
    ("PostgreSQL calls it only for an aggregate", r'"int4_avg_combine"', "value XX000"),
    ("a negative integer equals no xid", r""""xid".*'-\d+'::"int4""", "value value"),
    ("PostgreSQL ignores weights and prefix marks", r'(=|<>|tsquery_(eq|ne)).*"tsquery"', "value value"),
    ("PostgreSQL's negation overflows", r"""("inet" -|"inetmi_int8".*) '-9223372036854775808'""", "value (value|22003)"),
    ("ABC is an alias of WIN1258, which is not supported", r"""(?i)"convert.*'a,?b,*c'::"name""", "22023 value"),
    ("IPv6 networks are abbreviated as they are printed", r'"abbrev".*:.*\'::"cidr"', "value value"),
    ("PostgreSQL reports an internal error", r"_to_tsvector", "22023 XX000"),
    ("the encoding is checked even for empty input", r'"length".*bytea', "22023 .*|.* 22023"),
    ("offsets are limited as in input", r'"timezone".*timetz', "22009 value"),
    ("PostgreSQL 15 subtracts infinity's internal value", r'"age".*infinity', "22008 value"),
    ("PostgreSQL 15 lets the fields wrap around", r'"make_interval"', "22008 value"),
    (
        "PostgreSQL 15 lets the difference of two timestamps wrap around",
        r"""^(?=.*294276).*("timestamp(tz)?_mi"|"timestamp(tz)?" - '[^']*'::"timestamp)""",
        "22008 value",
    ),
    ("PostgreSQL 15 rounds into the next bucket", r'"width_bucket".*(e\d\d|\d{17})', "value .*"),
    ("PostgreSQL also sums squares, which overflow", r'"avg".*e30', "value 22003"),
    ("PostgreSQL scales within the integer type", r"\"to_char\".*int[48].*V", "value 22003"),
    ("real is summed in double precision", r'"sum".*3\.4e38', "value 22003"),
    ("PostgreSQL 15 returns invalid UTF-8", r"351'::\"char\"::\"bpchar\"", "value value"),
    ("the date is not converted to a timestamp", r'"date_part".*5874897', "value 22008"),
    ("a series is computed a batch ahead of LIMIT", r'"generate_series".*timestamp', "22008 value"),
    ("the namespaces are checked before the document", r'"xpath.*"_text"', "2200[04] 2200M"),
    ("PostgreSQL 15 cannot read these fields", r'"to_(timestamp|date|number)".*(TZ OF|RN)', ".* 0A000"),
    ("an interval has weeks since PostgreSQL 18", r'"(extract|date_part)".*week.*"interval"', "value 0A000"),
    ("PostgreSQL lets the sum wrap around", r'"int[24]_sum"', "22003 value"),
    ("ntile reads its argument once for each partition", r'"ntile".*\(0, NULL', "value .*"),
    (
        "invalid arguments are checked in another order",
        r'"(array_fill|array_position)".*NULL::',
        "(2202E|22004) .*",
    ),
]

# Results that PostgreSQL rounds more often than we do, with their relative tolerance.
APPROXIMATE = {
    r'"date_part"|"point"': 1e-15,
    r'"sum".*float4|"ts_rank': 1e-4,
    r"\"sum\".*'-0'": 0,
}


def is_not_compared(signature):
    return any(re.match(pattern, signature) for pattern in NOT_COMPARED.values())


def is_close(ours, theirs, tolerance):
    if isinstance(ours, str) or isinstance(theirs, str) or ours[0] != theirs[0]:
        return False
    return all(
        a == b or (a and b and math.isclose(float(a), float(b), rel_tol=tolerance))
        for (a,), (b,) in zip(ours[1], theirs[1], strict=True)
    )


def is_known_difference(sql, ours, theirs):
    if any(re.search(p, sql) and is_close(ours, theirs, limit) for p, limit in APPROXIMATE.items()):
        return True
    return any(
        re.search(pattern, sql) and re.fullmatch(outcomes, f"{describe(ours)} {describe(theirs)}")
        for _, pattern, outcomes in KNOWN_DIFFERENCES
    )


def describe(outcome):
    return outcome if isinstance(outcome, str) else "value"
