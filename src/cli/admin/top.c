// SPDX-License-Identifier: Apache-2.0
//
// `dbaspot top`: three tables from SQL, redrawn at an interval. Each frame has its own connection,
// so the display outlives restarts and failovers.
#include "cli/admin/admin.h"
#include "cli/admin/cluster_command.h"
#include "os/clock.h"
#include "os/thread.h"

#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define OWN_SELECT  "SELECT /* top */ "
#define COLUMNS_MAX 10

static const char usage[] =
    "Usage: dbaspot top [URL] [--interval SECONDS] [--count N | --once]\n\n"
    "Shows problems, nodes, running queries and top statements until Ctrl-C. Needs the role "
    "pg_monitor.\n\n"
    "  URL, --url URL       any node " ADMIN_URL_HELP "  --interval SECONDS   between frames [2]\n"
    "  --count N, --once    stop after N frames, or one [1 unless the output is a terminal]\n";

typedef struct Section {
    const char *headings[COLUMNS_MAX];
    const char *sql;
    const char *sql_without_leader; /* NULL: the same */
} Section;

static const Section sections[] = {
    {{"NODE", "ROLE", "QUERIES/S", "ERRORS/S", "P99 MS", "CPU %", "MEMORY", "SESSIONS", "LAG"},
     OWN_SELECT
     "id, CASE WHEN NOT live THEN 'down' ELSE coalesce(role, 'single') END, "
     "round((m->'queries'->>0)::numeric), round((m->'errors'->>0)::numeric), "
     "round((m->'p99_seconds'->>0)::numeric * 1000, 2), round((m->'cpu_seconds'->>0)::numeric * "
     "100), pg_size_pretty((m->'memory_bytes'->>0)::bigint), m->'connections'->>0, lag FROM "
     "json_array_elements(dbaspot_metrics(1)) m FULL JOIN dbaspot.nodes ON id = (m->>'node')::int "
     "ORDER BY id",
     OWN_SELECT "id, CASE WHEN NOT live THEN 'down' ELSE role END, '', '', '', '', '', '', lag "
                "FROM dbaspot.nodes ORDER BY id"},
    {{"PID", "USER", "SECONDS", "STATE", "BLOCKED BY", "RUNNING QUERY"},
     OWN_SELECT "pid, usename, round(extract(epoch FROM now() - query_start), 1), state, "
                "array_to_string(pg_blocking_pids(pid), ','), regexp_replace(query, '\\s+', ' ', "
                "'g') FROM pg_stat_activity WHERE state <> 'idle' AND pid <> pg_backend_pid() "
                "ORDER BY query_start LIMIT 10",
     NULL},
    {{"CALLS", "TOTAL MS", "MEAN MS", "TOP STATEMENT"},
     OWN_SELECT "calls, round(total_exec_time::numeric), round(mean_exec_time::numeric, 2), "
                "regexp_replace(query, '\\s+', ' ', 'g') FROM pg_stat_statements WHERE query !~ "
                "'/[*] (top|dashboard) ' ORDER BY total_exec_time DESC LIMIT 10",
     NULL},
};

typedef struct Screen {
    Scope *scope;
    StrBuf text;
    size_t width, lines_left;
} Screen;

static void add_line(Screen *screen, const char *line)
{
    size_t characters = 0;

    if (screen->lines_left == 0)
        return;
    screen->lines_left--;
    for (const char *at = admin_printable(screen->scope, line); *at; at++) {
        if ((*at & 0xC0) != 0x80 && ++characters > screen->width)
            break;
        strbuf_append_char(&screen->text, *at);
    }
    strbuf_append_char(&screen->text, '\n');
}

static void add_table(Screen *screen, const char *const *headings, const PgClient *client)
{
    int widths[COLUMNS_MAX] = {0}, rows = pg_client_rows_count(client);
    StrBuf line = {0};

    for (int i = 0; headings[i + 1]; i++) {
        widths[i] = (int)strlen(headings[i]) + 2;
        for (int row = 0; row < rows; row++)
            widths[i] = MAX(widths[i], (int)strlen(pg_client_value(client, row, i)) + 2);
    }
    for (int row = -1; row < rows; row++) {
        strbuf_clear(&line);
        for (int i = 0; headings[i]; i++) {
            const char *cell = row < 0 ? headings[i] : pg_client_value(client, row, i);

            strbuf_printf(&line, "%-*s", widths[i], *cell ? cell : "-");
        }
        add_line(screen, strbuf_c(&line));
    }
    add_line(screen, "");
    strbuf_free(&line);
}

/* Without a leader, the session stays on the connected node. */
static Status add_problems(Ctx *ctx, Screen *screen, PgClient *client, bool *has_leader)
{
    Status st = OK;
    StrBuf *text = scope_new(screen->scope, StrBuf);

    strbuf_init_in(text, screen->scope);
    TRY(pg_client_execute(ctx, client,
                          "SET /* top */ dbaspot.consistency = eventual; " OWN_SELECT
                          "bool_or(role = 'leader' AND live) AND NOT EXISTS (SELECT FROM "
                          "dbaspot.problems WHERE kind = 'no_quorum') FROM dbaspot.nodes"));
    *has_leader = strcmp(pg_client_value(client, 0, 0), "f") != 0;
    if (cluster_describe_problems(screen->scope, client, text)) {
        for (const char *line = strbuf_c(text); *line; line += strcspn(line, "\n") + 1)
            add_line(screen, scope_strndup(screen->scope, line, strcspn(line, "\n")));
        add_line(screen, "");
    }
    if (*has_leader)
        TRY(pg_client_execute(ctx, client, "RESET /* top */ dbaspot.consistency"));
done:
    return st;
}

static Status draw(Admin *admin, bool is_first, bool redraws)
{
    Status st = OK;
    Scope *scope = scope_open(admin->scope, "frame");
    Screen screen = {.scope = scope, .width = 200, .lines_left = SIZE_MAX};
    struct winsize size;
    bool has_leader;
    PgClient *client;

    if (redraws && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 1)
        screen = (Screen){.scope = scope, .width = size.ws_col, .lines_left = size.ws_row - 1u};
    TRY(pg_client_open(admin->ctx, scope, admin->url, &client));
    TRY(add_problems(admin->ctx, &screen, client, &has_leader));
    for (size_t i = 0; i < ARRAY_COUNT(sections); i++) {
        const char *fallback = has_leader ? NULL : sections[i].sql_without_leader;

        TRY(pg_client_execute(admin->ctx, client, fallback ? fallback : sections[i].sql));
        add_table(&screen, sections[i].headings, client);
    }
done:
    if (st != OK && redraws && !is_first) {
        add_line(&screen, admin->ctx->error.message);
        error_clear(admin->ctx);
        st = OK;
    }
    if (st == OK)
        printf("%s%s", redraws ? "\033[H\033[J" : "", strbuf_c(&screen.text));
    strbuf_free(&screen.text);
    scope_close(scope);
    return st;
}

static Status run(Admin *admin)
{
    Status st = OK;
    bool is_terminal = isatty(STDOUT_FILENO), once = false;
    int64_t interval_s = 2, count = is_terminal ? INT64_MAX : 1;
    const Flag flags[] = {{"--url", .text = &admin->url},
                          {"--interval", .number = &interval_s, .low = 1, .high = 86400},
                          {"--count", .number = &count, .low = 1, .high = INT32_MAX},
                          {"--once", .is_given = &once}};
    Event never;

    event_init(&never);
    TRY(admin_parse(admin, flags, ARRAY_COUNT(flags), 1));
    admin->url = admin->words[0] ? admin->words[0] : admin->url;
    count = once ? 1 : count;
    for (int64_t frame = 0; frame < count; frame++) {
        if (frame)
            event_wait_until(&never, clock_mono_ns() + interval_s * 1000000000);
        TRY(draw(admin, frame == 0, is_terminal && count > 1));
    }
done:
    return st;
}

int top_main(int argc UNUSED, char **argv)
{
    return admin_run(argv, usage, run);
}
