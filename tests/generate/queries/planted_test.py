#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Do random statements find bugs of the optimiser?

    tests/generate/queries/planted_test.py [BUG...]       the names below; none: all
    tests/generate/queries/planted_test.py --places       only whether each has its place in the sources
"""

import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools"))
import planted

SECONDS_MAX = 900  # most bugs need few
OPTIMISE = "src/sql/optimise/"

# name: what is broken, file, the piece of source, what is planted
BUGS = {
    "filter-through-outer-join": (
        "a condition on the outer side is tested before the join",
        OPTIMISE + "block_infer.c", "if (mask == rel_bit(i) && b->rels[i].op == JOIN_INNER) {",
        "if (mask == rel_bit(i)) {"),
    "outer-becomes-inner": (
        "rows without a match are lost",
        OPTIMISE + "block.c", "(rel->op == JOIN_LEFT && nulls_are_rejected(b, rel))",
        "(rel->op == JOIN_LEFT && (nulls_are_rejected(b, rel) || true))"),
    "semi-becomes-inner": (
        "a row comes as often as it is found",
        OPTIMISE + "block.c", "(rel->op == JOIN_SEMI && matches_once(b, rel))",
        "(rel->op == JOIN_SEMI && (matches_once(b, rel) || true))"),
    "sides-not-turned": (
        "a RIGHT JOIN keeps the rows of the wrong side",
        OPTIMISE + "normalise.c",
        "    plan->children[0] = right_join->children[1];\n    plan->children[1] = right_join->children[0];\n",
        "    plan->children[0] = right_join->children[0];\n    plan->children[1] = right_join->children[1];\n"),
    "columns-turned": (
        "a RIGHT JOIN returns the columns of its second side first",
        OPTIMISE + "normalise.c", "return plan_shaped(o->scope, plan, right_join->columns, right_join->columns_count);",
        "return plan;"),
    "null-in-not-in": (
        "NOT IN answers true where there is a NULL",
        OPTIMISE + "unnest/unnest.c",
        "bool certain = sides_not_null(u, subquery);\n    JoinType type",
        "bool certain = sides_not_null(u, subquery) || true;\n    JoinType type"),
    "count-of-nothing": (
        "a count of no rows is NULL",
        OPTIMISE + "unnest/unnest_value.c", "agg.info->zero_if_empty)", "agg.info->zero_if_empty || true)"),
    "filter-before-window": (
        "a window does not see the rows that a condition above it drops",
        OPTIMISE + "push_leaf.c", "case PLAN_WINDOW: push_through_window(p, conds); break;",
        "case PLAN_WINDOW: p->plan ? push_all_below(p, conds) : push_through_window(p, conds); break;"),
    "full-join-keeps-the-other": (
        "a FULL JOIN of which one side is wanted becomes a LEFT JOIN of the other",
        OPTIMISE + "push_leaf.c", "if (needs_right && !needs_left) {", "if (needs_left && !needs_right) {"),
    "branch-forgotten": (
        "what one branch of an OR says of a table holds for all",
        OPTIMISE + "block_infer.c", "        if (own.count == 0)\n            return NULL;\n",
        "        if (own.count == 0)\n            continue;\n"),
    "not-null-is-true": (
        "NOT of an unknown condition is true",
        OPTIMISE + "simplify.c", "return arg->constant.is_null ? arg : expr_bool(o->scope, !arg->constant.boolean);",
        "return expr_bool(o->scope, !arg->constant.boolean);"),
}


def find(build, name):
    """Random statements beside PostgreSQL until one differs."""
    _, output = planted.execute(
        ["tests/generate/queries/run.py", os.path.join(build, "dbaspot"), "--seed=1", "--kinds=1", "--shrink-seconds=0",
         f"--seconds={SECONDS_MAX if name else 20}"], cwd=planted.COPY)
    seed = re.search(r"--- seed (\d+)", output)
    return f"found with seed {seed.group(1)}" if seed else ""


if __name__ == "__main__":
    planter = planted.Planter("dev", lambda name: ["dbaspot"], find)
    sys.exit(planter.run(sys.argv[1:], BUGS))
