// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot security report`: runs the queries of checks.def on a live server and groups the
// verdicts by the controls that they are evidence for. One thread.
#include "base/array.h"
#include "cli/admin/admin.h"

#include <stdio.h>

#define EVIDENCE_BYTES_MAX 2000
#define DISCLAIMER                                                                              \
    "This report is technical evidence about one node. It is not a certification or an audit, " \
    "and a passed check does not by itself satisfy a control."

static const char usage[] =
    "Usage: dbaspot security report [URL] [--framework NAME] [--json] [--strict]\n\n"
    "Checks a running node's configuration and maps the results to compliance controls.\n"
    "Needs the role pg_monitor; only a superuser can check tenants' databases.\n\n"
    "  URL, --url URL     the node " ADMIN_URL_HELP
    "  --framework NAME   only iso27001, soc2, fedramp, pci-dss, hipaa, sox or gdpr\n"
    "  --json             print JSON\n"
    "  --strict           exit with 3 if a check fails or cannot be run\n";

enum { EXIT_FINDINGS = 3 };

static const struct {
    const char *name, *title;
} frameworks[] = {{"iso27001", "ISO/IEC 27001:2022, Annex A"},
                  {"soc2", "SOC 2, Trust Services Criteria (2017)"},
                  {"fedramp", "FedRAMP, NIST SP 800-53 Rev. 5"},
                  {"pci-dss", "PCI DSS 4.0"},
                  {"hipaa", "HIPAA Security Rule, 45 CFR"},
                  {"sox", "Sarbanes-Oxley Act, sections"},
                  {"gdpr", "GDPR, articles"}};

/* From best to worst: a control has the worst verdict of its checks. */
typedef enum Verdict { NOT_APPLICABLE, PASS, REVIEW, UNKNOWN, FAILED } Verdict;
static const char *const verdicts[] = {"n/a", "pass", "review", "unknown", "fail"};

typedef enum CheckScope { SERVER, DATABASE } CheckScope;

typedef struct Check {
    const char *name;
    CheckScope scope;
    const char *requirement, *remedy, *sql;
    const char *controls[ARRAY_COUNT(frameworks)];
} Check;

static const Check checks[] = {
#define CHECK(name, scope, requirement, remedy, sql, ...) \
    {name, scope, requirement, remedy, sql, {__VA_ARGS__}},
#include "cli/security/checks.def"
#undef CHECK
};

typedef struct Finding {
    const char *database; /* NULL: the server */
    Verdict verdict;
    const char *evidence;
} Finding;

typedef struct Result {
    Verdict verdict;
    ARRAY(Finding) findings;
} Result;

typedef struct Control {
    const char *id;
    Verdict verdict;
    ARRAY(const char *) checks;
} Control;

typedef ARRAY(Control) Controls;

typedef struct Report {
    Admin *admin;
    const char *server, *time;
    size_t first, end; /* the selected frameworks */
    Result results[ARRAY_COUNT(checks)];
} Report;

// --- checking -----------------------------------------------------------------------------------

static const char *value_at(const Report *r, const PgClient *client, int row, int column)
{
    const char *value = pg_client_value(client, row, column);
    size_t length = strnlen(value, EVIDENCE_BYTES_MAX);

    while (((uint8_t)value[length] & 0xC0) == 0x80 && length > 0)
        length--;
    return scope_printf(r->admin->scope, "%.*s%s", (int)length, value, value[length] ? "..." : "");
}

static bool is_selected(const Report *r, const Check *check)
{
    for (size_t i = r->first; i < r->end; i++) {
        if (check->controls[i][0])
            return true;
    }
    return false;
}

/* With a NULL client, the context holds the reason why there is none. */
static void run_checks(Report *r, PgClient *client, const char *database)
{
    Ctx *ctx = r->admin->ctx;

    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        Finding finding = {database, UNKNOWN, NULL};

        if (checks[i].scope != (database ? DATABASE : SERVER) || !is_selected(r, &checks[i]))
            continue;
        if (client && pg_client_execute(ctx, client, checks[i].sql) == OK) {
            for (size_t v = 0; v < ARRAY_COUNT(verdicts) && pg_client_rows_count(client) == 1;
                 v++) {
                if (strcmp(pg_client_value(client, 0, 0), verdicts[v]) == 0)
                    finding = (Finding){database, (Verdict)v, value_at(r, client, 0, 1)};
            }
        }
        if (finding.evidence == NULL)
            finding.evidence = scope_printf(r->admin->scope, "%s",
                                            ctx->error.status ? ctx->error.message : "no answer");
        if (client)
            error_clear(ctx);
        array_push(r->admin->scope, &r->results[i].findings, finding);
        r->results[i].verdict = MAX(r->results[i].verdict, finding.verdict);
    }
    error_clear(ctx);
}

/* A database's owner chooses its default settings, and must not choose what the queries call. */
static Status connect_to(Admin *admin, Scope *scope, const char *database, PgClient **out)
{
    Status st = pg_client_open_database(admin->ctx, scope, admin->url, database, out);

    return st != OK ? st
                    : pg_client_execute(admin->ctx, *out,
                                        "SET search_path = pg_catalog; SET DateStyle = ISO; "
                                        "SET client_encoding = UTF8; SET TimeZone = UTC");
}

static Status gather(Report *r)
{
    Status st = OK;
    Admin *admin = r->admin;
    PgClient *client, *other;

    TRY(connect_to(admin, admin->scope, NULL, &client));
    TRY(pg_client_execute(admin->ctx, client,
                          "SELECT pg_has_role('pg_read_all_settings', 'USAGE') AND "
                          "pg_has_role('pg_read_all_stats', 'USAGE'), version(), "
                          "to_char(now(), 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')"));
    if (strcmp(pg_client_value(client, 0, 0), "t") != 0)
        FAIL(admin->ctx, E_INSUFFICIENT_PRIVILEGE, "the report needs the role pg_monitor");
    r->server = value_at(r, client, 0, 1);
    r->time = value_at(r, client, 0, 2);
    run_checks(r, client, NULL);
    TRY(pg_client_execute(admin->ctx, client,
                          "SELECT datname FROM pg_database WHERE datallowconn ORDER BY 1"));
    for (int i = 0; i < pg_client_rows_count(client); i++) {
        Scope *scope = scope_open(admin->scope, "database");
        const char *database = value_at(r, client, i, 0);

        run_checks(r, connect_to(admin, scope, database, &other) == OK ? other : NULL, database);
        scope_close(scope);
    }
done:
    return st;
}

static Controls controls_of(const Report *r, size_t framework)
{
    Scope *scope = r->admin->scope;
    Controls controls = {0};

    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        for (const char *rest = checks[i].controls[framework]; *rest; rest += strspn(rest, ", ")) {
            Str id = {rest, strcspn(rest, ",")};
            uint32_t at = 0;

            while (at < controls.count && !str_is(id, controls.data[at].id))
                at++;
            if (at == controls.count)
                array_push(scope, &controls, (Control){.id = str_to_c(scope, id)});
            controls.data[at].verdict = MAX(controls.data[at].verdict, r->results[i].verdict);
            array_push(scope, &controls.data[at].checks, checks[i].name);
            rest += id.len;
        }
    }
    return controls;
}

// --- printing -----------------------------------------------------------------------------------

static void print_text(const Report *r)
{
    printf("Security report of %s\n%s\n" DISCLAIMER "\n\n", r->time,
           admin_printable(r->admin->scope, r->server));
    for (size_t i = 0; i < ARRAY_COUNT(checks); i++) {
        const Result *result = &r->results[i];

        if (!is_selected(r, &checks[i]))
            continue;
        printf("%-8s %s: %s\n", verdicts[result->verdict], checks[i].name, checks[i].requirement);
        for (uint32_t k = 0; k < result->findings.count; k++) {
            const Finding *f = &result->findings.data[k];

            printf("%-8s   %s%s%s\n", "",
                   f->database ? admin_printable(r->admin->scope, f->database) : "",
                   f->database ? ": " : "", admin_printable(r->admin->scope, f->evidence));
        }
        if (result->verdict == REVIEW || result->verdict == FAILED)
            printf("%-8s   %s\n", "", checks[i].remedy);
    }
    for (size_t i = r->first; i < r->end; i++) {
        Controls controls = controls_of(r, i);

        printf("\n%s\n", frameworks[i].title);
        for (const Control *c = controls.data; c < controls.data + controls.count; c++) {
            printf("%-8s %-21s", verdicts[c->verdict], c->id);
            for (uint32_t k = 0; k < c->checks.count; k++)
                printf("%s %s", k ? "," : "", c->checks.data[k]);
            putchar('\n');
        }
    }
}

static void print_json_check(const Report *r, size_t at)
{
    const Result *result = &r->results[at];

    printf("{\"name\":\"%s\",\"verdict\":\"%s\",\"requirement\":%s,\"remedy\":%s,\"findings\":[",
           checks[at].name, verdicts[result->verdict], admin_json(r->admin, checks[at].requirement),
           admin_json(r->admin, checks[at].remedy));
    for (uint32_t k = 0; k < result->findings.count; k++) {
        const Finding *f = &result->findings.data[k];

        printf("%s{\"database\":%s,\"verdict\":\"%s\",\"evidence\":%s}", k ? "," : "",
               admin_json(r->admin, f->database), verdicts[f->verdict],
               admin_json(r->admin, f->evidence));
    }
    printf("]}");
}

static void print_json(const Report *r)
{
    printf("{\"format\":1,\"time\":%s,\"server\":%s,\"notice\":\"" DISCLAIMER "\",\"checks\":[",
           admin_json(r->admin, r->time), admin_json(r->admin, r->server));
    for (size_t i = 0, printed = 0; i < ARRAY_COUNT(checks); i++) {
        if (!is_selected(r, &checks[i]))
            continue;
        printf("%s\n", printed++ ? "," : "");
        print_json_check(r, i);
    }
    printf("],\"frameworks\":[");
    for (size_t i = r->first; i < r->end; i++) {
        Controls controls = controls_of(r, i);

        printf("%s\n{\"name\":\"%s\",\"title\":\"%s\",\"controls\":[", i > r->first ? "," : "",
               frameworks[i].name, frameworks[i].title);
        for (const Control *c = controls.data; c < controls.data + controls.count; c++) {
            printf("%s{\"id\":\"%s\",\"verdict\":\"%s\",\"checks\":[", c > controls.data ? "," : "",
                   c->id, verdicts[c->verdict]);
            for (uint32_t k = 0; k < c->checks.count; k++)
                printf("%s\"%s\"", k ? "," : "", c->checks.data[k]);
            printf("]}");
        }
        printf("]}");
    }
    printf("]}\n");
}

static Status run(Admin *admin)
{
    Status st = OK;
    Report report = {.admin = admin, .end = ARRAY_COUNT(frameworks)};
    const char *framework = NULL;
    bool as_json = false, is_strict = false;
    const Flag flags[] = {{"--url", .text = &admin->url},
                          {"--framework", .text = &framework},
                          {"--json", .is_given = &as_json},
                          {"--strict", .is_given = &is_strict}};

    TRY(admin_parse(admin, flags, ARRAY_COUNT(flags), 2));
    if (admin->words[0] == NULL || strcmp(admin->words[0], "report") != 0)
        return admin_misuse(admin, "the command must be \"report\"");
    admin->url = admin->words[1] ? admin->words[1] : admin->url;
    while (framework && strcmp(framework, frameworks[report.first].name) != 0) {
        if (++report.first == report.end)
            return admin_misuse(admin, "unknown framework");
    }
    report.end = framework ? report.first + 1 : report.end;
    TRY(gather(&report));
    (as_json ? print_json : print_text)(&report);
    for (size_t i = 0; is_strict && i < ARRAY_COUNT(checks); i++) {
        if (report.results[i].verdict >= UNKNOWN)
            admin->exit_code = EXIT_FINDINGS;
    }
done:
    return st;
}

int security_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
