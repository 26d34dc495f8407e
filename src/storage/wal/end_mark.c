// SPDX-License-Identifier: Apache-2.0
//
// The end mark shows a log that has lost its last segment, or the end of it, which would otherwise
// pass for a shorter log. It is an empty file named end-SEGMENT-OFFSET. The offset is 0 while the
// segment is being written, and then the file has the size that its header gives. A log that was
// closed has records up to the offset. An earlier mark stays true, so a rename needs no sync.
#include "storage/wal/wal_int.h"

#include "base/memory.h"

#include <stdlib.h>

#define PREFIX     "end-"
#define NAME_BYTES (sizeof PREFIX "01234567-01234567" - 1)

char *wal_end_mark_path(const Wal *wal, LogPosition mark)
{
    return mem_printf("%s/" PREFIX "%08x-%08x", wal->dir, log_segment(mark), log_offset(mark));
}

LogPosition wal_end_mark_parse(const char *name)
{
    char *end;

    if (strlen(name) != NAME_BYTES || strncmp(name, PREFIX, sizeof PREFIX - 1) != 0)
        return 0;
    uint32_t number = (uint32_t)strtoul(name + sizeof PREFIX - 1, &end, 16);
    return *end == '-' ? log_position(number, (uint32_t)strtoul(end + 1, NULL, 16)) : 0;
}

Status wal_end_mark_move(Ctx *ctx, Wal *wal, LogPosition mark)
{
    Status st = OK;
    char *from = wal_end_mark_path(wal, wal->end_mark), *to = wal_end_mark_path(wal, mark);
    File *file = NULL;

    if (mark == wal->end_mark)
        goto done;
    st = wal->end_mark ? files_rename(ctx, wal->files, from, to) : E_UNDEFINED_FILE;
    if (st == E_UNDEFINED_FILE) {
        error_clear(ctx);
        st = file_open(ctx, wal->files, to, FILE_WRITE | FILE_CREATE, &file);
    }
    if (st == OK)
        wal->end_mark = mark;
done:
    file_close(file);
    mem_free(from);
    mem_free(to);
    return st;
}
