// SPDX-License-Identifier: Apache-2.0
//
// Each scan that has rejected a row owns a scope, so that it can be forgotten alone.
// See rejects.h.
#include "foreign/rejects.h"

#include "os/thread.h"

#define KEPT_BYTES_MAX ((size_t)16 << 20)
#define TEXT_BYTES_MAX ((size_t)10000)

typedef struct KeptRow {
    struct KeptRow *next;
    Reject reject;
} KeptRow;

typedef struct KeptScan {
    struct KeptScan *next;
    Scope *scope;
    uint64_t id, key, rows_count;
    size_t bytes;
    KeptRow *first, *last;
} KeptScan;

struct Rejects {
    Mutex mutex;
    KeptScan *oldest;
    uint64_t last_id;
    size_t bytes;
};

static void forget_locked(Rejects *self, KeptScan **link)
{
    KeptScan *scan = *link;

    *link = scan->next;
    self->bytes -= scan->bytes;
    scope_close(scan->scope);
}

void rejects_clear(Rejects *self)
{
    mutex_lock(&self->mutex);
    while (self->oldest)
        forget_locked(self, &self->oldest);
    mutex_unlock(&self->mutex);
}

static void release(void *arg)
{
    Rejects *self = arg;

    rejects_clear(self);
    mutex_free(&self->mutex);
}

Rejects *rejects_new(Scope *scope)
{
    Rejects *self = scope_new(scope, Rejects);

    mutex_init(&self->mutex);
    scope_defer(scope, release, self);
    return self;
}

bool rejects_are_empty(Rejects *self)
{
    mutex_lock(&self->mutex);
    bool is_empty = self->oldest == NULL;
    mutex_unlock(&self->mutex);
    return is_empty;
}

void rejects_begin(RejectScan *scan)
{
    Rejects *self = scan->rejects;

    mutex_lock(&self->mutex);
    scan->id = ++self->last_id;
    for (KeptScan **link = &self->oldest; *link;) {
        if ((*link)->key == scan->key)
            forget_locked(self, link);
        else
            link = &(*link)->next;
    }
    mutex_unlock(&self->mutex);
}

static KeptScan *find_scan_locked(const RejectScan *scan)
{
    KeptScan **link = &scan->rejects->oldest;

    while (*link && (*link)->id != scan->id)
        link = &(*link)->next;
    if (*link == NULL) {
        Scope *scope = scope_open(NULL, "rejected rows");
        *link = scope_new(scope, KeptScan);
        **link = (KeptScan){.scope = scope, .id = scan->id, .key = scan->key};
    }
    return *link;
}

/* A copy of the text's beginning, with a question mark for each byte that is not UTF-8. */
static Str keep_text(Scope *scope, Str text)
{
    size_t length = MIN(text.len, TEXT_BYTES_MAX), bad;

    if (text.ptr == NULL)
        return text;
    char *copy = memcpy(scope_alloc(scope, length + 1), text.ptr, length);
    for (size_t at = 0; !str_utf8_valid(str_make(copy + at, length - at), &bad); at += bad)
        copy[at + bad] = '?';
    return str_make(copy, length);
}

static void append_locked(Rejects *self, KeptScan *scan, const Reject *reject)
{
    KeptRow *row = scope_new(scan->scope, KeptRow);
    bool is_same_file = scan->last && str_equal(scan->last->reject.path, reject->path);

    row->reject = *reject;
    row->reject.path =
        is_same_file ? scan->last->reject.path : keep_text(scan->scope, reject->path);
    row->reject.column_name = keep_text(scan->scope, reject->column_name);
    row->reject.text = keep_text(scan->scope, reject->text);
    row->reject.message = keep_text(scan->scope, reject->message);
    if (scan->last)
        scan->last->next = row;
    else
        scan->first = row;
    scan->last = row;
    scan->rows_count++;
    self->bytes -= scan->bytes;
    scan->bytes = scope_held_bytes(scan->scope);
    self->bytes += scan->bytes;
}

Status rejects_add(Ctx *ctx, const RejectScan *scan, const Reject *row)
{
    Status st = OK;
    Rejects *self = scan->rejects;

    mutex_lock(&self->mutex);
    KeptScan *kept = find_scan_locked(scan);
    if (scan->limit && kept->rows_count == scan->limit)
        goto done;
    if (kept->bytes > KEPT_BYTES_MAX) {
        st = error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the rejected rows take more than %zu MB",
                         KEPT_BYTES_MAX >> 20);
        error_hint(ctx, "Look at dbaspot.reject_errors, or keep fewer with rejects_limit => n.");
        goto done;
    }
    append_locked(self, kept, row);
    while (self->bytes > KEPT_BYTES_MAX && self->bytes > kept->bytes)
        forget_locked(self, self->oldest == kept ? &kept->next : &self->oldest);
done:
    mutex_unlock(&self->mutex);
    return st;
}

void rejects_visit(Rejects *self, void (*each)(void *arg, uint64_t scan_id, const Reject *row),
                   void *arg)
{
    mutex_lock(&self->mutex);
    for (const KeptScan *scan = self->oldest; scan; scan = scan->next) {
        for (const KeptRow *row = scan->first; row; row = row->next)
            each(arg, scan->id, &row->reject);
    }
    mutex_unlock(&self->mutex);
}
