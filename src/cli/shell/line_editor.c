// SPDX-License-Identifier: Apache-2.0
//
// The adapter of libedit; see line_editor.h. Characters are read by a function of ours, so that
// Ctrl-C ends the line by a result: no jump out of a signal handler.
#include "cli/shell/line_editor.h"

#include "base/array.h"
#include "base/memory.h"
#include "cli/shell/input.h"
#include "cli/shell/interrupt.h"
#include "cli/shell/print/output.h"

#include <errno.h>
#include <fcntl.h>
#include <histedit.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wchar.h>

#define CANDIDATES_SHOWN_MAX 200

struct LineEditor {
    EditLine *edit;
    History *history;
    const char *prompt;
    char *path; /* of the history's file; NULL: none */
    LineCompleter completer;
    void *completer_arg;
    uint32_t height, width; /* of the terminal, as libedit knows it */
    ARRAY(char *) entries;
    Scope *scope;
};

typedef struct Candidates {
    Scope *scope;
    ARRAY(Str) items;
} Candidates;

static LineEditor *editor_of(EditLine *edit)
{
    LineEditor *editor;

    el_get(edit, EL_CLIENTDATA, &editor);
    return editor;
}

static char *prompt_of(EditLine *edit)
{
    return (char *)editor_of(edit)->prompt;
}

/* libedit learns of a new size before the next character. */
static void follow_size(LineEditor *editor)
{
    uint32_t height, width;

    if (terminal_size(STDIN_FILENO, &height, &width) &&
        (height != editor->height || width != editor->width)) {
        if (editor->height)
            el_resize(editor->edit);
        editor->height = height;
        editor->width = width;
    }
}

static atomic_bool was_stopped;

static void handle_continue(int signal_number UNUSED)
{
    atomic_store(&was_stopped, true);
}

/* Ctrl-Z and fg: the system's shell has set the terminal as it likes it. */
static void take_terminal_back(EditLine *edit)
{
    if (!atomic_exchange(&was_stopped, false))
        return;
    el_set(edit, EL_PREP_TERM, 0);
    el_set(edit, EL_PREP_TERM, 1);
    el_set(edit, EL_REFRESH);
}

/* One character of UTF-8; 0: the end, or Ctrl-C. */
static int read_character(EditLine *edit, wchar_t *out)
{
    char bytes[MB_LEN_MAX];
    size_t length = 0;

    while (length < sizeof bytes) {
        mbstate_t state = {0};
        follow_size(editor_of(edit));
        ssize_t count = interrupt_read(STDIN_FILENO, bytes + length, 1);
        if (count < 0 && errno == EINTR) {
            if (interrupt_is_set())
                return 0;
            take_terminal_back(edit);
            continue;
        }
        if (count != 1)
            return 0;
        length++;
        size_t taken = mbrtowc(out, bytes, length, &state);
        if (taken == (size_t)-1) /* no UTF-8: forgotten */
            length = 0;
        else if (taken != (size_t)-2)
            return 1;
    }
    return 0;
}

static void add_candidate(void *to, Str candidate)
{
    Candidates *candidates = to;

    for (uint32_t i = 0; i < candidates->items.count; i++)
        if (str_equal(candidates->items.data[i], candidate))
            return;
    array_push(candidates->scope, &candidates->items, str_copy(candidates->scope, candidate));
}

static int compare_candidates(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

static size_t common_length(const Candidates *candidates)
{
    Str first = candidates->items.data[0];
    size_t length = first.len;

    for (uint32_t i = 1; i < candidates->items.count; i++) {
        Str other = candidates->items.data[i];
        size_t same = 0;
        while (same < MIN(length, other.len) && other.ptr[same] == first.ptr[same])
            same++;
        length = same;
    }
    return length;
}

static void show_candidates(const LineEditor *editor, const Candidates *candidates)
{
    uint32_t count = MIN(candidates->items.count, CANDIDATES_SHOWN_MAX);
    size_t width = 0;

    for (uint32_t i = 0; i < count; i++)
        width = MAX(width, candidates->items.data[i].len + 2);
    size_t columns = MAX(editor->width / width, 1);
    size_t lines = (count + columns - 1) / columns;
    for (size_t line = 0; line < lines; line++) {
        putchar('\n');
        for (size_t at = line; at < count; at += lines)
            printf("%-*.*s", (int)width, (int)candidates->items.data[at].len,
                   candidates->items.data[at].ptr);
    }
    if (count < candidates->items.count)
        printf("\n… and %u more", candidates->items.count - count);
    putchar('\n');
    fflush(stdout);
}

/* Tab: puts in what all candidates share, and shows them when that is nothing new. */
static unsigned char complete(EditLine *edit, int key UNUSED)
{
    LineEditor *editor = editor_of(edit);
    const LineInfo *info = el_line(edit);
    Str line = {info->buffer, (size_t)(info->cursor - info->buffer)};
    size_t begin = line.len;
    unsigned char result = CC_REFRESH;

    while (begin && !strchr(" \t\n(),;='\"", line.ptr[begin - 1]))
        begin--;
    Str word = {line.ptr + begin, line.len - begin};
    Candidates candidates = {.scope = scope_open(NULL, "completion")};
    editor->completer(editor->completer_arg, line, word, add_candidate, &candidates);
    if (candidates.items.count == 0) {
        result = CC_ERROR;
    } else {
        qsort(candidates.items.data, candidates.items.count, sizeof(Str), compare_candidates);
        size_t common = common_length(&candidates);
        bool is_only = candidates.items.count == 1;
        if (is_only || common > word.len) {
            bool is_open = common && strchr("./", candidates.items.data[0].ptr[common - 1]);
            const char *text =
                scope_printf(candidates.scope, "%.*s%s", (int)common, candidates.items.data[0].ptr,
                             is_only && !is_open ? " " : "");
            el_deletestr(edit, (int)str_utf8_length(word));
            el_insertstr(edit, text);
        } else {
            show_candidates(editor, &candidates);
            result = CC_REDISPLAY;
        }
    }
    scope_close(candidates.scope);
    return result;
}

LineEditor *line_editor_open(LineCompleter completer, void *arg)
{
    LineEditor *editor = mem_alloc_zero(sizeof *editor);
    struct sigaction on_continue = {.sa_handler = handle_continue};
    HistEvent event;

    (void)sigaction(SIGCONT, &on_continue, NULL);
    editor->scope = scope_open(NULL, "history");
    editor->completer = completer;
    editor->completer_arg = arg;
    editor->history = history_init();
    history(editor->history, &event, H_SETSIZE, 1000);
    editor->edit = el_init("dbaspot", stdin, stdout, stderr);
    el_set(editor->edit, EL_CLIENTDATA, editor);
    el_set(editor->edit, EL_SIGNAL, 0);
    el_set(editor->edit, EL_EDITOR, "emacs");
    el_set(editor->edit, EL_HIST, history, editor->history);
    el_set(editor->edit, EL_PROMPT_ESC, prompt_of, '\1');
    el_set(editor->edit, EL_GETCFN, read_character);
    /* The wide form keeps the pointers; the other one leaks its copies. */
    el_wset(editor->edit, EL_ADDFN, L"complete", L"complete the word", complete);
    el_set(editor->edit, EL_BIND, "^I", "complete", NULL);
    el_set(editor->edit, EL_BIND, "^R", "em-inc-search-prev", NULL);
    el_source(editor->edit, NULL); /* ~/.editrc */
    return editor;
}

void line_editor_close(LineEditor *editor)
{
    if (editor == NULL)
        return;
    el_end(editor->edit);
    history_end(editor->history);
    scope_close(editor->scope);
    mem_free(editor->path);
    mem_free(editor);
}

static void enter(LineEditor *editor, const char *entry)
{
    HistEvent event;

    history(editor->history, &event, H_ENTER, entry);
    array_push(editor->scope, &editor->entries, scope_strdup(editor->scope, entry));
}

/* In the file an entry is a line; its own line ends are \1. */
static void exchange(char *text, char from, char to)
{
    while ((text = strchr(text, from)))
        *text = to;
}

/* Writes the last entries anew once the file has twice as many as are kept. */
static void shorten(const LineEditor *editor, const char *path, uint32_t count)
{
    char *fresh = mem_printf("%s.%d", path, (int)getpid());
    int fd = open(fresh, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    Output out;
    Ctx ctx;

    ctx_init(&ctx);
    output_init(&out, fd);
    out.owns_fd = true;
    for (uint32_t i = editor->entries.count - count; fd >= 0 && i < editor->entries.count; i++) {
        char *line = mem_strdup(editor->entries.data[i]);
        exchange(line, '\n', '\1');
        output_c(&out, line);
        output_char(&out, '\n');
        mem_free(line);
    }
    if (fd >= 0 && (output_close(&ctx, &out) != OK || rename(fresh, path) != 0))
        unlink(fresh);
    ctx_free(&ctx);
    mem_free(fresh);
}

void line_editor_load(LineEditor *editor, const char *path, int64_t entries_max)
{
    int fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    uint32_t kept = (uint32_t)MIN(MAX(entries_max, 0), 1000000);
    struct stat about;
    HistEvent event;
    Input input;
    Str line;

    if (fd < 0)
        return;
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode)) {
        close(fd);
        return;
    }
    (void)fchmod(fd, 0600);
    editor->path = mem_strdup(path);
    history(editor->history, &event, H_SETSIZE, (int)MAX(kept, 1));
    input_init(&input, path, fd);
    while (input_line(&input, &line)) {
        char *entry = mem_printf("%.*s", (int)line.len, line.ptr);
        exchange(entry, '\1', '\n');
        enter(editor, entry);
        mem_free(entry);
    }
    input_close(&input);
    if (editor->entries.count > 2 * (uint64_t)kept)
        shorten(editor, path, kept);
}

LineResult line_editor_read(LineEditor *editor, const char *prompt, StrBuf *out)
{
    int length = 0;

    editor->prompt = prompt;
    strbuf_clear(out);
    /* Before the prompt: Ctrl-D typed between the two would not arrive as one. */
    el_set(editor->edit, EL_PREP_TERM, 1);
    const char *line = el_gets(editor->edit, &length);
    if (interrupt_is_set()) {
        el_reset(editor->edit);
        return LINE_INTERRUPTED;
    }
    if (line == NULL || length <= 0)
        return LINE_END;
    strbuf_append(out, line, (size_t)length - (line[length - 1] == '\n'));
    return LINE_READ;
}

void line_editor_remember(LineEditor *editor, Str entry)
{
    entry = str_trim(entry);
    char *text = mem_printf("%.*s\n", (int)entry.len, entry.len ? entry.ptr : "");
    const char *last = editor->entries.count ? array_last(&editor->entries) : "";

    text[strlen(text) - 1] = '\0';
    if (text[0] && strcmp(text, last) != 0) {
        enter(editor, text);
        int fd = editor->path ? open(editor->path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
        if (fd >= 0) {
            size_t length = strlen(text);
            exchange(text, '\n', '\1');
            text[length] = '\n';
            if (write(fd, text, length + 1) < 0)
                (void)0; /* a full disk costs the entry, not the session */
            close(fd);
        }
    }
    mem_free(text);
}

bool line_editor_entry(LineEditor *editor, uint32_t index, const char **out)
{
    if (index >= editor->entries.count)
        return false;
    *out = editor->entries.data[index];
    return true;
}
