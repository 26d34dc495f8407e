// SPDX-License-Identifier: Apache-2.0
//
// Runs pg_dump, and splits its output into entries. A header counts only between two tokens, so the
// text of a routine or a comment cannot start an entry. See import.h.
#include "cli/import/import.h"

#include "base/find.h"
#include "sql/lex/lexer.h"

#include <errno.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define HEADER "\n--\n-- Name: "

static Status run_program(Ctx *ctx, const char *const *argv, int output)
{
    posix_spawn_file_actions_t actions;
    pid_t child;
    int status;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    int failed = posix_spawnp(&child, argv[0], &actions, NULL, (char *const *)argv, environ);

    posix_spawn_file_actions_destroy(&actions);
    if (failed)
        return error_raise(ctx, E_IO, "could not run %s: %s", argv[0], strerror(failed));
    if (waitpid(child, &status, 0) != child || status != 0)
        return error_raise(ctx, E_IO, "%s has failed; see the message above", argv[0]);
    return OK;
}

static Texts command_of(const Import *self, const Side *side, const char *const *options)
{
    static const char *const fixed[] = {"pg_dump",           "--no-password",     "--encoding=UTF8",
                                        "--no-tablespaces",  "--no-publications", "--no-blobs",
                                        "--no-subscriptions"};
    Scope *scope = self->scope;
    Texts argv = {0};

    for (size_t i = 0; i < ARRAY_COUNT(fixed); i++)
        array_push(scope, &argv, fixed[i]);
    array_push(scope, &argv, scope_printf(scope, "--dbname=%s", side->url));
    if (side->snapshot)
        array_push(scope, &argv, scope_printf(scope, "--snapshot=%s", side->snapshot));
    if (self->drops_privileges) {
        array_push(scope, &argv, "--no-owner");
        array_push(scope, &argv, "--no-privileges");
    }
    for (uint32_t i = 0; i < side->dump_options.count; i++)
        array_push(scope, &argv, side->dump_options.data[i]);
    for (; *options; options++)
        array_push(scope, &argv, *options);
    array_push(scope, &argv, NULL);
    return argv;
}

static Status read_output(const Import *self, const char *const *argv, Str *out)
{
    Status st = OK;
    int output = memfd_create("pg_dump", MFD_CLOEXEC);

    if (output < 0)
        return error_raise(self->ctx, E_IO, "could not create a file: %s", strerror(errno));
    TRY(run_program(self->ctx, argv, output));
    size_t bytes = (size_t)MAX(lseek(output, 0, SEEK_END), 0);
    char *text = scope_alloc(self->scope, bytes + 1);

    if (pread(output, text, bytes, 0) != (ssize_t)bytes)
        FAIL(self->ctx, E_IO, "could not read the output of pg_dump");
    *out = str_make(text, bytes);
done:
    close(output);
    return st;
}

// --- entries ------------------------------------------------------------------------------------

static Str before(Str text, const char *mark)
{
    const char *at = text.len ? str_find(text, str_from(mark)) : NULL;

    return at ? str_make(text.ptr, (size_t)(at - text.ptr)) : text;
}

static Str after(Str text, const char *mark)
{
    size_t skipped = MIN(before(text, mark).len + strlen(mark), text.len);

    return str_make(text.ptr + skipped, text.len - skipped);
}

/* "t own; Type: POLICY; Schema: public; Owner: ann" is "POLICY t own in schema public". */
static ImportStep step_of(Scope *scope, Str header)
{
    Str name = before(header, "; Type: "), type = before(after(header, "; Type: "), "; Schema: ");
    Str schema = before(after(header, "; Schema: "), "; Owner: ");
    ImportStep step = {
        .name = scope_printf(scope, "%.*s %.*s", (int)type.len, type.ptr, (int)name.len, name.ptr),
        .kind = str_is(type, "MATERIALIZED VIEW DATA") ? STEP_REFRESH : STEP_DEFINITION};

    if (!str_is(schema, "-"))
        step.name =
            scope_printf(scope, "%s in schema %.*s", step.name, (int)schema.len, schema.ptr);
    return step;
}

typedef struct Splitter {
    const Import *import;
    const Side *side;
    Steps *steps;
    ImportStep step;
    const char *start, *end; /* of its tokens so far; NULL before the first */
} Splitter;

static void begin_step(Splitter *self, ImportStep next)
{
    const Import *import = self->import;
    ImportStep step = self->step;
    bool is_left_out = step.kind != STEP_SETTINGS &&
                       (strmap_get(self->side->skipped, str_from(step.name)) ||
                        import_matches(&import->filters.excluded_objects, step.name));

    if (self->start && !is_left_out) {
        step.sql = scope_strndup(import->scope, self->start, (size_t)(self->end - self->start));
        array_push(import->scope, self->steps, step);
    }
    self->step = next;
    self->start = NULL;
}

static Status split(const Import *import, const Side *side, Str text, Steps *out)
{
    static const ImportStep settings = {.name = "the session's settings", .kind = STEP_SETTINGS};
    Splitter self = {import, side, out, settings, NULL, NULL};
    Lexer lexer = {.text = text};

    for (const char *gap = text.ptr;; gap = text.ptr + lexer.at) {
        Token token = lexer_next(&lexer);

        if (token.kind == TOKEN_INVALID)
            return error_raise(import->ctx, E_SYNTAX, "the output of pg_dump ends inside a token");
        if (token.kind == TOKEN_END)
            break;
        Str blanks = str_make(gap, (size_t)(token.text.ptr - gap));
        bool starts_line = blanks.len && token.text.ptr[-1] == '\n';

        /* An entry may have no statement, so the last header counts. */
        for (Str rest = after(blanks, HEADER); rest.len; rest = after(rest, HEADER))
            begin_step(&self, step_of(import->scope, before(rest, "\n")));
        if (starts_line && token_is(token, "\\")) { /* a command for psql */
            begin_step(&self, settings);
            lexer.at += strcspn(text.ptr + lexer.at, "\n");
            continue;
        }
        if (starts_line && import_starts_with(token.text.ptr, "SET default_table"))
            begin_step(&self, settings);
        self.start = self.start ? self.start : token.text.ptr;
        self.end = token.text.ptr + token.text.len;
    }
    begin_step(&self, settings);
    return OK;
}

Status import_dump(const Import *self, const Side *side, const char *const *options, Steps *out)
{
    Str text = {0};
    Status st = read_output(self, command_of(self, side, options).data, &text);

    *out = (Steps){0};
    return st == OK ? split(self, side, text, out) : st;
}
