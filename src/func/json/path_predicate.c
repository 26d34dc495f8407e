// SPDX-License-Identifier: Apache-2.0
//
// The predicates of SQL/JSON paths, in three-valued logic. A comparison holds if any pair of its
// operands' items satisfies it. See path.h.
#include "func/json/path.h"
#include "func/regex.h"
#include "types/datetime.h"
#include "types/timezone.h"

static PathTruth truth(bool holds)
{
    return holds ? TRUTH_TRUE : TRUTH_FALSE;
}

static bool is_time(PathItem item)
{
    return item.datetime == OID_TIME || item.datetime == OID_TIMETZ;
}

static bool has_zone(PathItem item)
{
    return item.datetime == OID_TIMESTAMPTZ || item.datetime == OID_TIMETZ;
}

static Status compare_datetimes(PathRun *run, PathItem a, PathItem b, int *out)
{
    const TypeIoContext *io = kernel_io(run->call);
    PathItem *local = has_zone(a) ? &b : &a;

    if (has_zone(a) != has_zone(b)) {
        if (run->call->func->variant != JSONPATH_CALL_TZ) {
            error_raise(run->call->ctx, E_FEATURE_NOT_SUPPORTED,
                        "cannot convert value from %s to %s without time zone usage",
                        type_info(local->datetime)->name, is_time(a) ? "timetz" : "timestamptz");
            error_hint(run->call->ctx, "Use *_tz() function for time zone support.");
            return E_FEATURE_NOT_SUPPORTED;
        }
        local->offset_s =
            is_time(a)
                ? timezone_offset(io->zone, io->now_us)
                : timezone_offset_local(io->zone, (int64_t)MIN(local->local_us, INT64_MAX / 2));
    }
    int128_t x = a.local_us - a.offset_s * US_PER_SECOND,
             y = b.local_us - b.offset_s * US_PER_SECOND;
    *out = x == y && is_time(a) ? b.offset_s - a.offset_s : (x > y) - (x < y);
    return OK;
}

static Status compare(PathRun *run, PathKind op, PathItem a, PathItem b, PathTruth *out)
{
    static const int accepted[] = {
        [PATH_EQ] = ORDER_EQ, [PATH_NE] = ORDER_NE, [PATH_LE] = ORDER_LE,
        [PATH_GE] = ORDER_GE, [PATH_LT] = ORDER_LT, [PATH_GT] = ORDER_GT};
    Status st = OK;
    JsonKind kind = jsonb_kind(a.json);
    int order = 0;

    if (a.datetime && b.datetime && is_time(a) == is_time(b)) {
        st = compare_datetimes(run, a, b, &order);
    } else if (kind < JSON_ARRAY && path_is(a, kind) && path_is(b, kind)) {
        order = jsonb_compare(a.json, b.json);
    } else {
        *out = kind == JSON_NULL || path_is(b, JSON_NULL) ? truth(op == PATH_NE) : TRUTH_UNKNOWN;
        return OK;
    }
    *out = truth(accepted[op] & (order < 0 ? ORDER_LT : order > 0 ? ORDER_GT : ORDER_EQ));
    return st;
}

static Status test_pair(PathRun *run, PathNode *node, PathItem a, PathItem b, PathTruth *out)
{
    Status st = OK;
    Regex *regex = node->regex;
    bool matches;

    *out = TRUTH_UNKNOWN;
    if (node->kind < PATH_STARTS_WITH)
        return compare(run, node->kind, a, b, out);
    if (!path_is(a, JSON_STRING) || !path_is(b, JSON_STRING))
        return OK;
    Str text = jsonb_string(a.json), prefix = jsonb_string(b.json);
    if (node->kind == PATH_STARTS_WITH) {
        *out = truth(str_equal(str_make(text.ptr, MIN(text.len, prefix.len)), prefix));
        return OK;
    }
    RegexFlags flags = {.ignore_case = strchr(node->flags, 'i'),
                        .literal = strchr(node->flags, 'q')};
    flags.newline_dot = !flags.literal && !strchr(node->flags, 's');
    flags.newline_anchor = !flags.literal && strchr(node->flags, 'm');
    if (regex == NULL)
        TRY(regex_compile(run->call->ctx, run->path->scope, node->text, flags, &regex));
    node->regex = regex;
    TRY(regex_test(run->call->ctx, regex, text, &matches));
    *out = truth(matches);
done:
    return st;
}

static Status test_pairs(PathRun *run, PathNode *node, PathItem item, PathTruth *out)
{
    Status st = OK;
    PathItem firsts[2];
    PathItems left = {&firsts[0], 0, 1}, right = {&firsts[1], 0, 1};
    PathTruth decisive = run->path->strict ? TRUTH_UNKNOWN : TRUTH_TRUE, one;

    *out = TRUTH_FALSE;
    TRY(path_operands(run, node->left, item, &left));
    TRY((node->kind < PATH_STARTS_WITH ? path_operands : path_execute)(run, node->right, item,
                                                                       &right));
    for (uint32_t i = 0; i < left.count && *out != decisive; i++) {
        TRY(ctx_charge(run->call->ctx, right.count));
        for (uint32_t k = 0; k < right.count && *out != decisive; k++) {
            TRY(test_pair(run, node, left.data[i], node->right ? right.data[k] : left.data[i],
                          &one));
            *out = one == TRUTH_FALSE ? *out : one;
        }
    }
done:
    return st;
}

/* Strict mode looks at all results, since a later one may be an error. */
Status path_exists(PathRun *run, PathNode *node, PathItem item, bool *out)
{
    PathItems found = {0};
    Status st = path_execute(run, node, item, run->path->strict ? &found : NULL);

    *out = st == STATUS_ENOUGH || found.count > 0;
    return st == STATUS_ENOUGH ? OK : st;
}

Status path_test(PathRun *run, PathNode *node, PathItem item, PathTruth *out)
{
    Status st = OK;
    PathTruth other;
    bool exists;

    *out = TRUTH_UNKNOWN;
    switch (node->kind) {
    case PATH_OR:
    case PATH_AND:
        TRY(path_test(run, node->left, item, out));
        if (*out == truth(node->kind == PATH_OR))
            break;
        TRY(path_test(run, node->right, item, &other));
        *out = node->kind == PATH_OR ? MAX(*out, other) : MIN(*out, other);
        break;
    case PATH_NOT:
    case PATH_IS_UNKNOWN:
        TRY(path_test(run, node->left, item, &other));
        *out = node->kind == PATH_NOT ? (PathTruth)(TRUTH_TRUE - other)
                                      : truth(other == TRUTH_UNKNOWN);
        break;
    case PATH_EXISTS:
        TRY(path_exists(run, node->left, item, &exists));
        *out = truth(exists);
        break;
    default: st = test_pairs(run, node, item, out);
    }
done:
    if (!path_suppress(run, st))
        return st;
    *out = TRUTH_UNKNOWN;
    return OK;
}
