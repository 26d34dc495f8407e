# SPDX-License-Identifier: Apache-2.0
"""Argument values: edge cases by type, seeded random ones, and the words that some functions expect."""

import re


def words(text):
    return text.split("|")


SMALL = words("0|1|-1|2|3|-3|5|7|12|31|64|100")
FLOATS = words("0|-0|1|-1|0.5|-0.5|1.5|2.5|30|45|90|180|1e-7|12345.678|NaN|Infinity|-Infinity")
TEXTS = words(
    "| |a|b|ab|abc|ABC|abcabc|  pad  |a,b,,c|hello wORLD x1y|it's|a\\b|\"q\"|%|a_c|é|日本語|😀x|12|-1|1.5|"
    "line\nbreak|select|NULL|a string of more than twelve bytes"
)
MOMENTS = words(
    "2000-01-01|1970-01-01|2024-02-29 12:34:56.789|2023-12-31 23:59:59.999999|2024-03-31 02:30|"
    "2024-10-27 02:30|2021-01-03|1900-01-31|0001-01-01|0044-03-15 12:00 BC|4713-01-02 BC|"
    "294276-12-30|infinity|-infinity"
)
JSON = words(
    'null|true|1|-1.50|1e50|"a"|"é\\n\\u00e9"|[]|{}|[1, 2, 3]|["a", "b", null]|[[1], {"a": [2]}]|'
    '{"a": 1}|{"b": null, "a": {"b": [1, null]}}|{"a": 1, "a": "x", "ab": 2}| [ 1 ,"a" ] '
)
BITS = words("|0|1|1010|0110|00000001|111100001|" + "10" * 20)

EDGES = {
    "bool": words("t|f"),
    "int2": SMALL + words("32767|-32768"),
    "int4": SMALL + words("256|65536|2147483647|-2147483648"),
    "int8": SMALL + words("4294967296|9007199254740993|9223372036854775807|-9223372036854775808"),
    "oid": words("0|1|23|2147483648|4294967295"),
    "pg_lsn": words("0/0|0/FFFFFFFF|1/0|FFFFFFFF/FFFFFFFF"),
    "tid": words("(0,0)|(0,1)|(0,65535)|(1,0)|(2147483648,7)|(4294967295,65535)"),
    "xid": words("0|3|4294967295"),
    "xid8": words("0|3|4294967296|18446744073709551615"),
    "oidvector": words("|1|1 2|2"),
    "float4": FLOATS + words("3.4e38|1e-38|16777217"),
    "float8": FLOATS + words("1.7e308|-1e300|5e-324|9223372036854775807|2147483647.5|710"),
    "numeric": FLOATS + words("0.00|1.000|0.999|10|1e38|1e-39|0e-45|-1e60|" + "9" * 38),
    "text": TEXTS,
    "varchar": TEXTS,
    "name": TEXTS,
    "bpchar": [*TEXTS, "a  ", "ab "],
    "char": words("|a|A|1|\\351"),
    "bytea": words("|a|abc|abcabc|\\x00|\\xff00|\\xc3a9|\\x5c27|" + "0123456789" * 7),
    "bit": BITS,
    "varbit": BITS,
    "date": [*MOMENTS, "5874897-12-31"],
    "time": words("00:00|24:00|12:00|23:59:59.999999|01:02:03.5"),
    "timestamp": MOMENTS,
    "timestamptz": MOMENTS,
    "interval": words(
        "0|1 day|24 hours|1 mon|30 days|-1 mon|15 min|1 us|-1 day +2:03:04.5|"
        "1 year 2 mons 3 days 4:05:06|-13 mons 45 days -50 hours|100000 years"
    ),
    "uuid": ["0" * 32, "f" * 32, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"],
    "json": JSON,
    "jsonb": JSON,
    "mood": words("sad|ok|happy"),
    "_mood": words("{}|{ok}|{happy,NULL,sad}"),
    "_int4": words("{}|{1}|{2,3}|{1,2,3}|{3,NULL,1,1}|{{1,2},{3,4}}|[0:1]={1,2}|{-1}"),
    "_text": words('{}|{a}|{a,b}|{0}|{-1}|{1,a,0}|{a,b,5}|{a,NULL}|{"a b",""}|{{a,1},{b,2}}'),
    "_numeric": words("{}|{1.0,1.00}|{1e50,NULL,NaN}|{{0},{1}}"),
    "_char": words("{}|{a}|{A,d}|{x}"),
    "_float4": words("{0.1,0.2,0.4,1}|{1,-1,0,0.5}|{1}|{2,2,2,2}"),
    "_float8": words("{}|{0,0.5,1}|{NULL,0.25}"),
}
RANGES = {
    "int4": ("1", "5", "9"),
    "int8": ("1", "5", "9"),
    "num": ("1", "5.5", "9"),
    "date": ("2024-01-01", "2024-02-29", "infinity"),
    "ts": ("2024-01-01", "2024-02-29 12:00", "infinity"),
    "tstz": ("2024-01-01", "2024-02-29 12:00", "infinity"),
}
for prefix, (a, b, c) in RANGES.items():
    spans = words(f"empty|(,)|[{a},{b})|({a},{b}]|[{b},{c}]|({b},)|(,{a})|[{b},{b}]")
    EDGES[prefix + "range"] = spans
    EDGES[prefix + "multirange"] = [f"{{{x},{y}}}" for x in spans for y in spans]
EDGES |= {
    "cidr": words("0/0|10|10.1.2|10.1.2.128/25|192.168.1.1|::/0|::1|2001:db8::/32|2001:db8:0:1::/64"),
    "inet": words("0.0.0.0|10.1.2.3|10.1.2.3/8|10.1.2.200/25|255.255.255.255|::1|2001:db8::5/32|::ffff:1.2.3.4"),
    "macaddr": words("00:00:00:00:00:00|08:00:2b:01:02:03|FFFF.FFFF.FFFF"),
    "macaddr8": words("08:00:2b:01:02:03|08:00:2b:01:02:03:04:05|ffffffffffffffff"),
    "money": words("0|0.01|-1|12.5|$1,234,567.89|9000000000000000"),
    "point": words("0,0|1,0|0,1|1.0000001,0|3,4|-2.5,1e10"),
    "lseg": words("0,0,4,4|[(0,4),(4,0)]|(1,0),(1,3)|((0,1),(3,1))|0,1,4,5|2,2,2,2|(-3,5),(6,8)"),
    "line": words("{1,-1,0}|{2,-2,3}|{0,1,-1}|{1,0,-1}|[(0,4),(4,0)]|{0.5,2,7}"),
    "box": words("0,0,4,4|(3,1),(1,2)|((4,4),(6,8))|1,1,1,1|(-2,-8),(0,0)|(0,0),(4,4.0000001)"),
    "path": words("[(0,0),(4,4),(8,0)]|((0,0),(4,0),(4,3))|0,2,2,2|[(5,-1),(5,9)]|((1,1),(1,2),(2,2),(2,1))"),
    "polygon": words("((0,0),(4,0),(4,4),(0,4))|(4,4),(4,0),(0,0),(0,4)|1,1,2,1,1,2|((0,0),(6,0),(6,6),(3,1),(0,6))|((9,9),(12,9),(9,13))|0,3,6,3,3,0"),
    "circle": words("<(0,0),5>|((1,1),1)|3,4,0|(8,6),5|<(0,0),5.0000001>|<(-1,0.5),2.5>"),
    "timetz": words("00:00+00|24:00-12|10:00+02|08:00Z|12:34:56.789+05:30|23:59:59-15:59"),
    "jsonpath": words(
        '$|$.a|strict $.a|$[*]|$.**|$[last]|$.a.b[0] + 1|-$|$ > 1|$.* ? (@ == null)|$a|$.size()|$ == "a"'
    ),
    "tsvector": words("|a|a b|a:1 b:2|a:1A,3 ab:2B c:9C|b:1 a:2,7 c:3"),
    "tsquery": ["", "a", "!a", "a:*", "a:A | b", "a & b", "a <-> b", "c & !(a <2> a)", "!b <-> a"],
}
# Used only where a signature names the type.
RARE = {
    "_int8": words("{0,0}|{2,7}|{3,-4}"),
    "cid": words("0|3"),
    "xml": words('|a &amp; b|<a/><b/>|<?xml version="1.1" standalone="no"?><a/>|<!DOCTYPE a><a/>|<a b="1">x<b>é</b><b/><!--c--></a>'),
}
ROWS = ["ROW(1, 'a'::text)", "ROW(1, NULL::text)", "ROW(2, 'a b'::text)", "ROW(NULL::int, ''::text)"]

FIELDS = words(
    "microseconds|milliseconds|second|minute|hour|day|week|month|quarter|YEAR|decade|century|"
    "millennium|epoch|dow|isodow|doy|isoyear|julian|timezone|timezone_hour|timezone_minute|nonsense"
)
ZONES = words("UTC|America/New_York|asia/kolkata|Australia/Lord_Howe|PST|MSK|+05:30|UTC-3|nowhere")
DATE_FORMATS = words(
    "|YYYY-MM-DD|YYYY-MM-DD HH24:MI:SS.US|HH12:MI AM|FMDay, FMDDth FMMonth|Dy MON yy|IYYY-IW-ID|"
    'DDD Q W WW|J|CC BC|RM SSSS|TZ OF|"at" MS FF2|Y,YYY'
)
NUMBER_FORMATS = words("|999|0999.99|FM999.990|9,999.9S|S9G999D99|999PR|MI999|9.99EEEE|RN|99V9|999th")
REGEXES = words("|a|^a.*c$|(a)(x)?|[b-c]+|\\s+|\\d|(.)\\1|a*?|\\mw|(|,|(?i)B") + ["a|ab"]
FLAGS = words("|g|i|gi|n|x|z")

# (pattern of "name(argument types)", argument position) -> values instead of the type's own.
SPECIAL = [
    (r"(extract|date_part|date_trunc)\(", 0, FIELDS),
    (r"date_trunc\(", 2, ZONES),
    (r"timezone\(text", 0, ZONES),
    (r"to_char\((time|interval)|to_date|to_timestamp", 1, DATE_FORMATS),
    (r"to_char|to_number", 1, NUMBER_FORMATS),
    (r"to_(date|timestamp)\(text", 0, words("2024-02-29|2023-02-29|2024-01-05 13:14:15.5|11:30 PM|5|x")),
    (r"to_number", 0, words("12|-12.50|1,234.5-|<12>| 7|x")),
    (r"regexp_replace\(", 2, words("|x|[\\1]|\\&\\&|\\\\")),
    (r"regexp_(like|match|split)", 2, FLAGS),
    (r"regexp_(count\(|replace\(text,text,text,text)", 3, FLAGS),
    (r"regexp_substr", 4, FLAGS),
    (r"regexp_(instr|replace)", 5, FLAGS),
    (r"regexp_|\w*regex(eq|ne)|!?~\*?\(\w+,text|substring\(text,text\)", 1, REGEXES),
    (r"(is_)?normalize", 0, ["", "a", "\u00e4", "a\u0308", "\ufb01\ufdfa", "e\u0301\u0323" * 700]),
    (r"(is_)?normalize", 1, words("NFC|NFD|NFKC|nfkd|x")),
    (r"similar_|substring\(text,text,", 1, words("|#|a%|%#\"b_#\"%|[a-c]+")),
    (r"substring\(text,text,", 2, words("#|\\|")),
    (r"(en|de)code", 1, words("hex|base64|escape|HEX|x")),
    (r"convert_(to|from)", 1, words("UTF8|utf-8|x")),
    (r"format\(", 0, words("%s|%I|%L|%1$s %1$L|%5s;%-5s|%%|%|%z|%3$s")),
    (r"pg_size_bytes", 0, words("1|1 kB|-1.5MB|2 tb|1e3 bytes|1 x|9000 PB|")),
    (r"make_timestamptz", 6, ZONES),
    (r"xpath|xmlexists", 0, words("/a|//b|/a/@b|//text()|count(//b)|string(/a)|1 = 2|//comment()|/none")),
    (r"xpath", 2, words("{}|{{n,urn:n}}|{n}|{{n,NULL}}")),
    (r"xml_is_well_formed|::xml", 0, [*RARE["xml"], "<a>", "&x;", "</content><content>", '<?xml v="1"?><a/>']),
    (r"float[48]_(accum|avg|var_|stddev_)", 0, words("{0,0,0}|{1,2,0}|{3,6,2}")),
    *((r"(date|ts|tstz)range_subdiff", at, words("1970-01-01|2000-01-01|2024-02-29 12:00:01.5")) for at in (0, 1)),
    (r"float[48]_accum", 1, words("0|1|-2.5|4")),
    (r"make_(date|timestamp)", 0, words("2024|1|0|-44|300000|2147483647")),
    (r"make_(date|timestamp)", 1, words("1|2|3|12|12|13")),
    (r"make_(date|timestamp)", 2, words("1|2|15|29|31|0")),
    # Results of a size that can be compared.
    (r"(repeat|lpad|rpad)\(", 1, SMALL),
    (r"factorial", 0, [*SMALL, "40000"]),
]


def digits(rng, most):
    return "".join(rng.choices("0123456789", k=rng.randint(1, most)))


def random_value(rng, kind):
    """An ordinary value; None for types that only have edge cases."""
    sign = rng.choice(["", "", "-"])
    clock = f"{rng.randrange(24)}:{rng.randrange(60)}:{rng.uniform(0, 59):.6f}"
    moment = f"{rng.randint(1890, 2060)}-{rng.randint(1, 12)}-{rng.randint(1, 28)} {clock}"
    length = rng.choice([3, 3, 20, 50])
    return {
        "int2": sign + digits(rng, 4),
        "int4": sign + digits(rng, 3),
        "int8": sign + digits(rng, 18),
        "float4": f"{sign}{digits(rng, 3)}.{digits(rng, 3)}",
        "float8": f"{sign}{digits(rng, 3)}.{digits(rng, 12)}",
        "numeric": f"{sign}{digits(rng, length)}.{digits(rng, length)}",
        "text": "".join(rng.choices("abcAB ,%_é1", k=rng.randrange(16))),
        "date": moment,
        "time": clock,
        "timestamp": moment,
        "timestamptz": moment,
        "interval": f"{sign}{digits(rng, 2)} mons {rng.randint(-40, 40)} days {clock}",
    }.get(kind)


def literal(rng, signature, position, kind):
    """A typed SQL literal for one argument."""
    if kind == "record":
        return rng.choice(ROWS)
    if rng.random() < 0.04:
        return f'NULL::"{kind}"'
    special = next((v for name, at, v in SPECIAL if at == position and re.match(name, signature)), None)
    value = random_value(rng, kind) if special is None and rng.random() < 0.3 else None
    if value is None:
        value = rng.choice(special or EDGES.get(kind) or RARE[kind])
    quoted = value.replace("'", "''")
    return f"'{quoted}'::\"{kind}\""
