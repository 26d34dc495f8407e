# SPDX-License-Identifier: Apache-2.0
"""Changes a statement so that it mostly still parses: a run of tokens gives way to one that had the same neighbours elsewhere."""

import collections
import re

TOKEN = re.compile(r"""[EeBbXx]?'(?:[^']|'')*'|"[^"]*"|\$\w*\$|\$\d+|\d+(?:\.\d+)?(?:e[-+]?\d+)?|\w+|::|:=|\.\.|[-+*/<>=~!@#%^&|?]+|\S""")
DEPTH = {"(": 1, "[": 1, ")": -1, "]": -1}
RUN_TOKENS_MAX = 40
BEFORE_NAMES = ("(", ",", "=", "SELECT", "WHERE", "BY", "AND", "THEN", "RETURNING")
NUMBERS = ("0", "1", "2", "-1", "0.5", "63", "255", "2049", "32767", "65536", "2147483647", "-2147483648", "4294967296",
           "9223372036854775807", "-9223372036854775808", "1e308", "1e-320")
VALUES = ("NULL", "''", "' '", "'{}'", "'{NULL}'", "'{{1,2},{3,4}}'", "'[0:1]={1,2}'", "'[]'", "'()'", "'null'", "'empty'", "'(,)'",
          "'NaN'", "'infinity'", "'-infinity'", "'é𝄞'", "'4713-01-01 BC'", "'294276-12-31'", "DEFAULT", "true", "ROW()", "$1")
OPERANDS = ("( SELECT {0} )", "( SELECT {0} WHERE false )", "( SELECT {0} UNION SELECT {0} )", "ARRAY [ {0} ]", "ROW ( {0} )",
            "( ARRAY [ {0} ] ) [ 1 ]", "unnest ( ARRAY [ {0} , NULL ] )", "max ( {0} )", "( SELECT max ( {0} ) )", "array_agg ( {0} )",
            "lag ( {0} ) OVER ( )", "nullif ( {0} , {0} )", "coalesce ( NULL , {0} )", "CASE WHEN random ( ) < 2 THEN {0} END",
            '{0} COLLATE "C"', "{0} :: text", "grouping ( {0} )", "( {0} ) . *", "VARIADIC ARRAY [ {0} ]")
QUERIES = ("CREATE VIEW mutant AS {0}; SELECT pg_get_viewdef('mutant'); TABLE mutant",
           "CREATE TABLE mutant AS {0}; ANALYZE mutant; TABLE mutant",
           "SELECT to_jsonb(m), m::text FROM ({0}) m", "SELECT count(*) FROM ({0}) m", "({0}) UNION ({0})", "({0}) ORDER BY 1 DESC",
           "SELECT * FROM (VALUES (1), (2)) o (n) LEFT JOIN LATERAL (SELECT n, * FROM ({0}) m LIMIT n * 100000) l ON true",
           "WITH m AS MATERIALIZED ({0}) SELECT DISTINCT m FROM m",
           "DECLARE mutant SCROLL CURSOR FOR {0}; MOVE ALL mutant; FETCH BACKWARD ALL mutant")
PLANNED = ("EXPLAIN (ANALYZE, VERBOSE) {0}", "WITH mutant AS ({0}) SELECT 1",
           "CREATE PROCEDURE mutant() BEGIN ATOMIC {0}; END; SELECT pg_get_functiondef('mutant'::regproc); CALL mutant()",
           "DO $mutant$ DECLARE r record; t text; BEGIN FOR r IN {0} LOOP t := r; END LOOP; END $mutant$")
FRAMES = {"SELECT": QUERIES + PLANNED, "WITH": QUERIES + PLANNED, **dict.fromkeys(("INSERT", "UPDATE", "DELETE", "MERGE"), PLANNED)}


def tokens_of(text):
    """With an empty token at each end, so that every run has neighbours."""
    return ["", *TOKEN.findall(text), ""]


def ends_of_runs(tokens, start):
    """Each `end` for which tokens[start:end] has balanced brackets."""
    depth = 0
    for end in range(start, min(start + RUN_TOKENS_MAX, len(tokens))):
        if depth == 0:
            yield end
        depth += DEPTH.get(tokens[end], 0)
        if depth < 0:
            return


def is_literal(token):
    return token[:1].isdigit() or token.endswith("'")


def context_of(tokens, at):
    """The last key word before a place, and the token before it unless that is a name or a literal."""
    word = next((token for token in reversed(tokens[max(at - RUN_TOKENS_MAX, 0):at]) if token.isalpha() and token.isupper()), "")
    return word, None if tokens[at - 1].islower() or is_literal(tokens[at - 1]) else tokens[at - 1]


def is_name(tokens, at):
    """Probably of a column. The suite writes key words in upper case."""
    return tokens[at].isidentifier() and tokens[at].islower() and tokens[at + 1] != "(" and tokens[at - 1] in BEFORE_NAMES


class Donors:
    """The places in some statements, by their contexts."""

    def __init__(self, texts):
        self.places = collections.defaultdict(list)
        for tokens in map(tokens_of, texts):
            for at in range(1, len(tokens)):
                self.places[context_of(tokens, at)].append((tokens, at))

    def graft(self, choices, tokens, start, names):
        """The names in the new run are drawn from `names`, if there are any."""
        donor, first = choices.pick(self.places.get(context_of(tokens, start)) or [(tokens, start)])
        lasts = {donor[last]: last for last in reversed(list(ends_of_runs(donor, first)))}
        ends = [end for end in ends_of_runs(tokens, start) if tokens[end] in lasts]
        if ends:
            end = choices.pick(ends[:2])
            tokens[start:end] = [choices.pick(names) if names and is_name(donor, at) else donor[at] for at in range(first, lasts[tokens[end]])]


def changed_string(choices, token):
    pieces = re.findall(r"\d+|[^\W\d]+|''|.", token[token.index("'") + 1:-1], re.DOTALL) or [""]
    at = choices.below(len(pieces))
    pieces[at] = choices.pick(NUMBERS if pieces[at].isdigit() else ("", pieces[at] * 2, choices.pick(pieces), "é"))
    return f"'{''.join(pieces[:at] if choices.chance(10) else pieces)}'"


def change_literal(choices, tokens, at):
    if choices.chance(35):
        tokens[at] = choices.pick(VALUES)
    else:
        tokens[at] = changed_string(choices, tokens[at]) if tokens[at].endswith("'") else choices.pick(NUMBERS)


def change(choices, tokens, near, far):
    literals = [at for at, token in enumerate(tokens) if is_literal(token)]
    operands = [at for at in range(len(tokens)) if is_name(tokens, at) and tokens[at + 1] != "."]
    if literals and choices.chance(25):
        change_literal(choices, tokens, choices.pick(literals))
    elif (literals or operands) and choices.chance(15):
        at = choices.pick(literals + operands)
        tokens[at:at + 1] = TOKEN.findall(choices.pick(OPERANDS).format(tokens[at]))
    else:
        donors, names = (near, []) if choices.chance(55) else (far, [tokens[at] for at in operands])
        donors.graft(choices, tokens, 1 + choices.below(len(tokens) - 1), names)


def mutate(choices, text, near, far):
    """`near` has the statements of the same file, whose names exist, and `far` those of all files."""
    tokens = tokens_of(text)
    for _ in range(choices.pick((1, 1, 2, 3))):
        change(choices, tokens, near, far)
    frame = choices.pick(FRAMES[tokens[1]]) if tokens[1] in FRAMES and choices.chance(25) else "{0}"
    return frame.format(" ".join(tokens[1:-1]))
