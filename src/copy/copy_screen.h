// SPDX-License-Identifier: Apache-2.0
//
// What COPY FROM does to parsed rows before it converts them, for the options ON_ERROR and DEFAULT.
// One thread.
#ifndef DBASPOT_COPY_COPY_SCREEN_H
#define DBASPOT_COPY_COPY_SCREEN_H

#include "copy/copy_format.h"
#include "exec/exec.h"
#include "sql/sql.h"

/* Sends the client a NOTICE. */
typedef struct CopyNotices {
    void *arg;
    void (*send)(void *arg, const char *message);
} CopyNotices;

/* The parsed rows, whose texts are changed in place. All of it must outlive the screen. */
typedef struct CopyRows {
    const CopyOptions *options;
    const CopyParser *parser;
    const Table *table;
    uint32_t columns_count;    /* in the input */
    const uint32_t *column_at; /* position in the table of each */
    Str *texts;                /* [column * stride + row] */
    uint32_t stride;
    const ExecEnv *env;
    const TypeIoContext *io;
    CopyNotices notices;
} CopyRows;

typedef struct CopyScreen CopyScreen;

/* *out is NULL if the options ask for nothing. */
Status copy_screen_new(Ctx *ctx, Scope *scope, const BindEnv *names, const CopyRows *rows,
                       CopyScreen **out);
/* Removes the rows with a value that is not of its column's type, if those are to be skipped, and
   makes NULLs of DEFAULT markers. */
Status copy_screen_run(CopyScreen *screen, uint32_t *rows_count);
/* The parser's number for a row that was kept. */
uint32_t copy_screen_source(const CopyScreen *screen, uint32_t row);
/* Puts the defaults into `count` converted rows from `first` on; `rows` has the table's columns. */
Status copy_screen_fill(CopyScreen *screen, Scope *scope, Batch *rows, uint32_t first,
                        uint32_t count);
/* Tells the client how many rows were skipped. */
void copy_screen_report(const CopyScreen *screen);

#endif
