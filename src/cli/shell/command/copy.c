// SPDX-License-Identifier: Apache-2.0
//
// COPY through the shell: \copy, which is COPY with a file or program of this machine, and the data
// that stands below a COPY … FROM STDIN in a script or is typed.
#include "cli/shell/command/commands.h"

#include "base/memory.h"
#include "cli/shell/interrupt.h"
#include "os/clock.h"

#include <sys/stat.h>
#include <unistd.h>

#define PIECE_BYTES       65536
#define PROGRESS_FIRST_NS 1000000000
#define PROGRESS_EACH_NS  200000000
#define PROGRESS_MEGABYTE 1e6

/* --- progress: a line on the terminal, once a copy has taken a second --- */

static void show_progress(CopyStream *stream, size_t bytes)
{
    stream->bytes += bytes;
    if (!stream->is_watched)
        return;
    int64_t now_ns = clock_mono_ns();
    if (now_ns < stream->shown_ns + PROGRESS_EACH_NS ||
        now_ns < stream->started_ns + PROGRESS_FIRST_NS)
        return;
    double megabytes = (double)stream->bytes / PROGRESS_MEGABYTE;
    double seconds = (double)(now_ns - stream->started_ns) / 1e9;
    stream->shown_ns = now_ns;
    fprintf(stderr, "\r%.1f MB, %.1f MB/s", megabytes, megabytes / seconds);
    if (stream->bytes_total)
        fprintf(stderr, ", %d %%", (int)(stream->bytes * 100 / stream->bytes_total));
    fputs("\033[K", stderr);
}

void copy_end(const CopyStream *stream)
{
    if (stream->shown_ns)
        fputs("\r\033[K", stderr);
}

static void begin_progress(CopyStream *stream)
{
    struct stat about;
    int fd = stream->from ? stream->from->fd : -1;

    stream->started_ns = clock_mono_ns();
    stream->is_watched = isatty(STDERR_FILENO);
    if (fd >= 0 && fstat(fd, &about) == 0 && S_ISREG(about.st_mode))
        stream->bytes_total = (uint64_t)about.st_size;
}

/* --- data --- */

/* Lines of the source up to \. ; typed ones go one by one. */
static Status read_source(Shell *shell, Ctx *ctx, StrBuf *buffer, Str *out)
{
    CopyStream *stream = &shell->mode.copy;
    const Input *input = shell->source->input;
    const char *prompt = variable_get(shell->variables, STR("PROMPT3"));
    bool is_typed = shell->is_interactive && input->is_terminal;
    Str line;

    strbuf_clear(buffer);
    if (is_typed && stream->lines == 0 && !variable_is_on(shell->variables, "QUIET"))
        output_c(&shell->out, "Enter data to be copied followed by a newline.\n"
                              "End with a backslash and a period on a line by itself.\n");
    while (!stream->is_end && buffer->len < PIECE_BYTES) {
        if (!shell_read_line(shell, prompt ? prompt : "", &line) || str_is(line, "\\.") ||
            str_is(line, "\\.\r")) {
            stream->is_end = true;
            break;
        }
        strbuf_append_str(buffer, line);
        strbuf_append_char(buffer, '\n');
        stream->lines++;
        if (is_typed)
            break;
    }
    if (interrupt_is_set())
        return error_raise(ctx, E_QUERY_CANCELED, "canceled by user");
    *out = strbuf_str(buffer);
    return OK;
}

Status copy_read(Shell *shell, Ctx *ctx, StrBuf *buffer, Str *out)
{
    CopyStream *stream = &shell->mode.copy;

    if (stream->from == NULL)
        return read_source(shell, ctx, buffer, out);
    *out = input_piece(stream->from);
    show_progress(stream, out->len);
    if (stream->from->error)
        return error_raise(ctx, E_IO, "could not read from the file: %s",
                           strerror(stream->from->error));
    if (interrupt_is_set())
        return error_raise(ctx, E_QUERY_CANCELED, "canceled by user");
    return OK;
}

void copy_write(Shell *shell, Output *output, Str data)
{
    CopyStream *stream = &shell->mode.copy;

    output_str(stream->to ? stream->to : output, data);
    show_progress(stream, data.len);
}

/* --- \copy --- */

static size_t skip_space(Str text, size_t at)
{
    while (at < text.len && strchr(" \t\r\n", text.ptr[at]))
        at++;
    return at;
}

/* Behind the word, quoted text or parenthesis that begins at `at`. */
static size_t skip_token(Str text, size_t at)
{
    int depth = 0;

    do {
        char c = text.ptr[at];
        if (c == '\'' || c == '"') {
            const char *end = memchr(text.ptr + at + 1, c, text.len - at - 1);
            at = end ? (size_t)(end - text.ptr) : text.len - 1;
        }
        depth += (c == '(') - (c == ')');
        at++;
    } while (at < text.len &&
             (depth > 0 || (text.ptr[at - 1] != ')' && !strchr(" \t\r\n(", text.ptr[at]))));
    return at;
}

typedef struct CopyOrder {
    Str what; /* a table with its columns, or a query */
    bool is_from;
    char *place; /* a file, |program, or stdin and its kin without quotes */
    bool is_quoted;
    Str options;
} CopyOrder;

/* 'it''s' without its quotes, or the bare word. */
static char *unquoted(Scope *scope, Str token)
{
    StrBuf text;

    if (token.len < 2 || token.ptr[0] != '\'')
        return scope_strndup(scope, token.ptr, token.len);
    strbuf_init(&text);
    for (size_t i = 1; i + 1 < token.len; i++) {
        strbuf_append_char(&text, token.ptr[i]);
        i += token.ptr[i] == '\'' && token.ptr[i + 1] == '\'';
    }
    char *copy = scope_strndup(scope, text.len ? text.ptr : "", text.len);
    strbuf_free(&text);
    return copy;
}

/* A quoted name with doubled quotes in it is several tokens side by side. */
static Str take_token(Str text, size_t *at)
{
    size_t begin = *at = skip_space(text, *at);

    if (begin == text.len)
        return (Str){0};
    do
        *at = skip_token(text, *at);
    while (*at < text.len && strchr("'\"", text.ptr[*at]) && text.ptr[*at - 1] == text.ptr[*at]);
    return (Str){text.ptr + begin, *at - begin};
}

static bool parse(Scope *scope, Str text, CopyOrder *out)
{
    size_t at = 0, end;
    Str token = take_token(text, &at);

    do {
        end = at;
        token = take_token(text, &at);
        out->is_from = str_equal_nocase(token, STR("from"));
    } while (token.len && !out->is_from && !str_equal_nocase(token, STR("to")));
    if (token.len == 0)
        return false;
    out->what = (Str){text.ptr, end};
    token = take_token(text, &at);
    bool is_program = str_equal_nocase(token, STR("program"));
    if (is_program)
        token = take_token(text, &at);
    if (token.len == 0 || (is_program && token.ptr[0] != '\''))
        return false;
    out->is_quoted = token.ptr[0] == '\'';
    out->place = unquoted(scope, token);
    if (is_program)
        out->place = scope_printf(scope, "|%s", out->place);
    out->options = (Str){text.ptr + at, text.len - at};
    return true;
}

static bool is_word(const CopyOrder *order, const char *word)
{
    return !order->is_quoted && str_equal_nocase(str_from(order->place), str_from(word));
}

/* Runs the order with its file; the file's own failures count. */
static bool run_order(CommandCall *call, const CopyOrder *order, Str sql)
{
    Shell *shell = call->shell;
    CopyStream *stream = &shell->mode.copy;
    Input from;
    Output to;
    Status st = OK;
    bool is_source = is_word(order, "stdin") || is_word(order, "stdout");
    bool is_standard = is_word(order, "pstdin") || is_word(order, "pstdout");

    if (is_standard && order->is_from) {
        stream->from = shell->standard;
    } else if (!is_source && !is_standard) {
        st = order->is_from ? input_open(&shell->ctx, &from, order->place)
                            : output_open(&shell->ctx, &to, order->place);
        if (st != OK) {
            (void)command_error(call);
            return false;
        }
        stream->from = order->is_from ? &from : NULL;
        stream->to = order->is_from ? NULL : &to;
    }
    begin_progress(stream);
    const CopyStream used = *stream; /* the mode is over with the statement */
    bool is_ok = statement_run(shell, sql);
    if (used.from == &from)
        input_close(&from);
    if (used.to && output_close(&shell->ctx, &to) != OK) {
        (void)command_error(call);
        is_ok = false;
    }
    return is_ok;
}

CommandResult command_copy(CommandCall *call)
{
    Shell *shell = call->shell;
    Str arguments = str_from(command_rest(call));
    CopyOrder order = {0};
    StrBuf sql;
    bool is_ok = false;

    strbuf_init(&sql);
    run_mode_clear(&shell->mode);
    if (arguments.len == 0) {
        (void)command_fail(call, "arguments required");
    } else if (!parse(call->scope, arguments, &order)) {
        (void)command_fail(call, "expected TABLE FROM|TO 'FILE' [OPTIONS], not \"%s\"",
                           arguments.ptr);
    } else {
        strbuf_append_c(&sql, "COPY ");
        strbuf_append_str(&sql, order.what);
        strbuf_append_c(&sql, order.is_from ? " FROM STDIN " : " TO STDOUT ");
        strbuf_append_str(&sql, order.options);
        is_ok = run_order(call, &order, strbuf_str(&sql));
    }
    strbuf_free(&sql);
    return is_ok ? COMMAND_DONE : COMMAND_FAILED;
}
