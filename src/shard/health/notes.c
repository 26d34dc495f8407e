// SPDX-License-Identifier: Apache-2.0
//
// A bounded array under a mutex, with one entry for each kind and subject. Any part of a node that
// meets a lasting fault puts it here, and the monitor reports it. See notes.h.
#include "shard/health/notes.h"

#include "base/memory.h"
#include "os/thread.h"

#define NOTES_MAX      192u
#define TEXT_BYTES_MAX ((size_t)500)

const ProblemInfo problem_infos[PROBLEM_KINDS_COUNT] = {
#define PROBLEM(id, name, flags, advice) [id] = {name, advice, flags},
#include "shard/health/problems.def"
#undef PROBLEM
};

typedef struct KeptNote {
    ProblemKind kind;
    uint32_t subject;
    char *message, *detail;
} KeptNote;

struct Notes {
    Mutex mutex;
    uint32_t count;
    KeptNote all[NOTES_MAX];
};

Notes *notes_new(void)
{
    Notes *self = mem_alloc_zero(sizeof *self);

    mutex_init(&self->mutex);
    return self;
}

static void remove_locked(Notes *self, uint32_t at)
{
    mem_free(self->all[at].message);
    mem_free(self->all[at].detail);
    self->all[at] = self->all[--self->count];
}

void notes_free(Notes *self)
{
    while (self->count)
        remove_locked(self, 0);
    mutex_free(&self->mutex);
    mem_free(self);
}

static char *copy_text(const char *text)
{
    size_t bytes = MIN(strlen(text), TEXT_BYTES_MAX), bad_at;

    if (!str_utf8_valid(str_make(text, bytes), &bad_at))
        bytes = bad_at;
    return mem_printf("%.*s", (int)bytes, text);
}

static void clear_locked(Notes *self, ProblemKind kind, uint32_t subject)
{
    for (uint32_t i = self->count; i-- > 0;) {
        if (self->all[i].kind == kind && self->all[i].subject == subject)
            remove_locked(self, i);
    }
}

/* Most places are kept for critical notes. */
void notes_put(Notes *self, Note note)
{
    uint32_t count_max = problem_infos[note.kind].flags & IS_CRITICAL ? NOTES_MAX : NOTES_MAX / 3;

    mutex_lock(&self->mutex);
    clear_locked(self, note.kind, note.subject);
    if (self->count < count_max)
        self->all[self->count++] = (KeptNote){note.kind, note.subject, copy_text(note.message),
                                              copy_text(note.detail ? note.detail : "")};
    mutex_unlock(&self->mutex);
}

void notes_clear(Notes *self, ProblemKind kind, uint32_t subject)
{
    mutex_lock(&self->mutex);
    clear_locked(self, kind, subject);
    mutex_unlock(&self->mutex);
}

void notes_clear_leaders(Notes *self)
{
    mutex_lock(&self->mutex);
    for (uint32_t i = self->count; i-- > 0;) {
        if (problem_infos[self->all[i].kind].flags & IS_LEADERS)
            remove_locked(self, i);
    }
    mutex_unlock(&self->mutex);
}

uint32_t notes_list(Notes *self, Scope *scope, Note **out)
{
    mutex_lock(&self->mutex);
    uint32_t count = self->count;
    *out = scope_new_array(scope, Note, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        const KeptNote *kept = &self->all[i];

        (*out)[i] = (Note){kept->kind, kept->subject, scope_strdup(scope, kept->message),
                           scope_strdup(scope, kept->detail)};
    }
    mutex_unlock(&self->mutex);
    return count;
}
