// SPDX-License-Identifier: Apache-2.0
//
// The problems that only this node can see. They go into its report, so that every node shows them.
// Thread-safe.
#ifndef DBASPOT_SHARD_HEALTH_NOTES_H
#define DBASPOT_SHARD_HEALTH_NOTES_H

#include "base/scope.h"
#include "base/str.h"

typedef enum ProblemKind {
#define PROBLEM(id, name, flags, advice) id,
#include "shard/health/problems.def"
#undef PROBLEM
    PROBLEM_KINDS_COUNT
} ProblemKind;

enum {
    IS_CRITICAL = 1,
    IS_ABOUT_SET = 2, /* its subject is a set, or 0 */
    IS_QUIET = 4,     /* it follows from others, and is not logged */
    IS_LEADERS = 8,   /* it ends with the leadership of the node that has noted it */
    IS_ABOUT_ARCHIVE = 16,
};

typedef struct ProblemInfo {
    const char *name, *advice;
    unsigned flags;
} ProblemInfo;

extern const ProblemInfo problem_infos[PROBLEM_KINDS_COUNT];

typedef struct Note {
    ProblemKind kind;
    uint32_t subject;    /* tells the notes of one kind apart */
    const char *message; /* for every role */
    const char *detail;  /* may name tables and files; NULL: none */
} Note;

typedef struct Notes Notes;

Notes *notes_new(void);
void notes_free(Notes *self);
/* Replaces the note of that kind and subject. Long texts are cut, and many notes are dropped. */
void notes_put(Notes *self, Note note);
void notes_clear(Notes *self, ProblemKind kind, uint32_t subject);
void notes_clear_leaders(Notes *self);
/* Copies them into `scope`, and returns their number. */
uint32_t notes_list(Notes *self, Scope *scope, Note **out);

#endif
