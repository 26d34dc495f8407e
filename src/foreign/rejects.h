// SPDX-License-Identifier: Apache-2.0
//
// The rows that a session's scans with store_rejects have skipped. They take a bounded amount of
// memory, for which the oldest scans are forgotten. Any thread.
#ifndef DBASPOT_FOREIGN_REJECTS_H
#define DBASPOT_FOREIGN_REJECTS_H

#include "base/str.h"

typedef struct Rejects Rejects;

typedef struct Reject {
    Str path;
    uint64_t line;
    uint32_t column;  /* from 1; 0: the row as a whole */
    Str column_name;  /* no pointer if there is no such column */
    const char *type; /* static; DuckDB's error_type */
    Str text, message;
} Reject;

/* One execution of one source. */
typedef struct RejectScan {
    Rejects *rejects; /* NULL: rejected rows are not kept */
    uint64_t key;     /* the same if the statement reads the source again */
    uint64_t limit;   /* of the rows that are kept; 0: none */
    uint64_t id;      /* set by rejects_begin */
} RejectScan;

Rejects *rejects_new(Scope *scope);
void rejects_clear(Rejects *self);
bool rejects_are_empty(Rejects *self);

/* Forgets what an earlier attempt with this key has rejected. */
void rejects_begin(RejectScan *scan);
/* Copies the row, as valid UTF-8. 54000 if this scan alone exceeds the bound. */
Status rejects_add(Ctx *ctx, const RejectScan *scan, const Reject *row);
/* From the oldest scan on. */
void rejects_visit(Rejects *self, void (*each)(void *arg, uint64_t scan_id, const Reject *row),
                   void *arg);

#endif
