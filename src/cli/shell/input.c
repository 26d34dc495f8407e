// SPDX-License-Identifier: Apache-2.0
//
// Lines and pieces of files and texts; see input.h. A line of any length is found with one look at
// each byte: what is known to hold no line end is not searched again.
#include "cli/shell/input.h"

#include "cli/shell/interrupt.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES 65536

void input_init(Input *input, const char *name, int fd)
{
    *input = (Input){.name = name, .fd = fd, .is_terminal = isatty(fd)};
    strbuf_init(&input->buffer);
}

void input_init_text(Input *input, const char *name, Str text)
{
    *input = (Input){.name = name, .fd = -1, .is_end = true};
    strbuf_init(&input->buffer);
    strbuf_append_str(&input->buffer, text);
}

Status input_open(Ctx *ctx, Input *input, const char *source)
{
    struct stat about;
    FILE *pipe = NULL;
    int fd;

    if (source[0] == '|') {
        pipe = popen(source + 1, "r");
        fd = pipe ? fileno(pipe) : -1;
    } else {
        fd = open(source, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0)
        return error_raise(ctx, errno == ENOENT ? E_UNDEFINED_FILE : E_IO, "%s: %s", source,
                           strerror(errno));
    if (pipe == NULL && fstat(fd, &about) == 0 && S_ISDIR(about.st_mode)) {
        close(fd);
        return error_raise(ctx, E_IO, "%s: %s", source, strerror(EISDIR));
    }
    input_init(input, source, fd);
    input->pipe = pipe;
    return OK;
}

void input_close(Input *input)
{
    if (input->pipe)
        (void)pclose(input->pipe);
    else if (input->fd > STDIN_FILENO)
        close(input->fd);
    strbuf_free(&input->buffer);
}

/* False at the end, on an error, and when a signal came. */
static bool read_more(Input *input)
{
    if (input->is_end)
        return false;
    if (input->at) {
        input->buffer.len -= input->at;
        memmove(input->buffer.ptr, input->buffer.ptr + input->at, input->buffer.len);
        input->at = 0;
    }
    char *room = strbuf_reserve(&input->buffer, READ_BYTES);
    ssize_t count;
    while ((count = interrupt_read(input->fd, room, READ_BYTES)) < 0 && errno == EINTR)
        if (interrupt_is_set())
            return false;
    if (count < 0)
        input->error = errno;
    input->buffer.len += (size_t)MAX(count, 0);
    input->is_end = count <= 0;
    return count > 0;
}

bool input_line(Input *input, Str *out)
{
    size_t seen = 0; /* bytes of the line known to hold no line end */

    for (;;) {
        Str rest = {input->buffer.ptr + input->at, input->buffer.len - input->at};
        const char *end = rest.len > seen ? memchr(rest.ptr + seen, '\n', rest.len - seen) : NULL;
        if (end) {
            *out = (Str){rest.ptr, (size_t)(end - rest.ptr)};
            input->at += out->len + 1;
            input->line++;
            return true;
        }
        seen = rest.len;
        if (read_more(input))
            continue;
        if (seen == 0 || !input->is_end)
            return false;
        *out = (Str){input->buffer.ptr + input->at, seen};
        input->at += seen;
        input->line++;
        return true;
    }
}

Str input_piece(Input *input)
{
    if (input->at == input->buffer.len && !read_more(input))
        return (Str){0};
    Str piece = {input->buffer.ptr + input->at, input->buffer.len - input->at};
    input->at = input->buffer.len;
    return piece;
}
