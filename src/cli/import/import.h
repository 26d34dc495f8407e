// SPDX-License-Identifier: Apache-2.0
//
// What the parts of `dbaspot import` share: its two sides, its options, the statements and tables
// to copy, and its findings. One thread.
#ifndef DBASPOT_CLI_IMPORT_IMPORT_H
#define DBASPOT_CLI_IMPORT_IMPORT_H

#include "base/array.h"
#include "base/map.h"
#include "cli/admin/admin.h"

#include <stdio.h>

/* Of the target. It records the progress of an import until that is complete. */
#define IMPORT_SCHEMA "dbaspot_import"

typedef ARRAY(const char *) Texts;

typedef struct ImportColumn {
    const char *name; /* quoted */
    bool is_key;
} ImportColumn;

/* A table whose rows are copied. */
typedef struct ImportTable {
    const char *name;      /* qualified and quoted */
    const char *condition; /* a WHERE clause, or empty */
    bool is_member;        /* it is a configuration table of an extension */
    bool is_partition;
    bool can_follow;             /* logical replication can carry all its changes */
    ARRAY(ImportColumn) columns; /* the generated ones come last */
    uint32_t stored_count;       /* of the others */
} ImportTable;

/* One database, and what the filters leave of it. */
typedef struct Side {
    const char *url;
    PgClient *client;
    const char *snapshot; /* that it has exported; NULL before that */
    Texts dump_options;
    StrMap *skipped;      /* names of entries of its dump */
    const char *excluded; /* the oids of relations, as an array */
    ARRAY(ImportTable) tables;
} Side;

/* Patterns of the command line. */
typedef struct Filters {
    FlagList schemas, excluded_schemas, tables, excluded_tables;
    FlagList excluded_extensions, excluded_objects;
} Filters;

/* An object that differs, or that the target would refuse. */
typedef struct Finding {
    const char *object, *result;
} Finding;

typedef enum StepKind {
    STEP_DEFINITION,
    STEP_SETTINGS, /* of the session, for the steps after it */
    STEP_REFRESH,  /* of a materialized view */
    STEP_PASSWORD, /* a role goes without its password if the target refuses that */
} StepKind;

/* The statements for one object, such as an entry of a dump. */
typedef struct ImportStep {
    const char *name, *sql;
    StepKind kind;
} ImportStep;
typedef ARRAY(ImportStep) Steps;

typedef struct Import {
    Admin *admin;
    Ctx *ctx;
    Scope *scope;
    Side source, target;
    Filters filters;
    bool drops_privileges, drops_settings, copies_all_roles, allows_missing_functions;
    Steps jobs;
    const char *job_owners; /* their names, as an array */
    uint32_t objects_count; /* that have been compared */
    ARRAY(Finding) findings;
} Import;

enum { EXIT_DIFFERENT = 3 };

#define IMPORT_MISSING "missing"
#define IMPORT_DIFFERS "definition differs"
#define IMPORT_EXTRA   "only in the target"

/* Runs a formatted text on `source` or `target`. */
#define RUN(self, side, ...) \
    pg_client_execute((self)->ctx, (self)->side.client, scope_printf((self)->scope, __VA_ARGS__))

// --- side.c -------------------------------------------------------------------------------------

Status import_connect(const Import *self, Scope *scope, const char *url, PgClient **out);
/* A copy of a value of the last result. */
const char *import_value(const Import *self, const PgClient *client, int row, int column);
bool import_is_true(const PgClient *client, int row, int column);
const char *import_literal(const Import *self, const char *text);
StrBuf *import_new_text(const Import *self);
bool import_starts_with(const char *text, const char *prefix);
/* The same URL with another database. */
const char *import_url_of(const Import *self, const char *url, const char *database);
/* Begins a transaction at the target. For a superuser it fires no triggers and checks no foreign
   keys. */
Status import_begin_quietly(const Import *self);
/* Counts an object. `problem` is NULL if there is none. */
void import_note(Import *self, const char *object, const char *problem);
/* Turns an error into a finding, unless a connection is lost. Does nothing for OK. */
Status import_note_failure(Import *self, const char *object, Status failure);
/* Runs a text under a savepoint of the open transaction, which an error leaves usable. */
Status import_attempt(const Import *self, PgClient *client, const char *sql);
/* Runs the steps in the target's open transaction, up to the first error. */
Status import_apply(const Import *self, const Steps *steps);

// --- filter.c -----------------------------------------------------------------------------------

/* Applies the filters to a side, and lists its tables. */
Status import_survey(Import *self, Side *side);
/* 22023 if a pattern matches nothing in the source. */
Status import_check_filters(Import *self);
bool import_matches(const FlagList *patterns, const char *name);

// --- dump.c -------------------------------------------------------------------------------------

/* The entries of pg_dump that the filters leave. `options` ends with NULL. */
Status import_dump(const Import *self, const Side *side, const char *const *options, Steps *out);

// --- globals.c: what a dump of the schema lacks -------------------------------------------------

typedef struct GlobalSteps {
    Steps roles;        /* with their memberships and passwords; they run before the dump */
    Steps database;     /* its owner, privileges and settings; they run after the dump */
    const char *report; /* for the operator, once the roles have been committed */
} GlobalSteps;

Status import_plan_globals(Import *self, GlobalSteps *out);
/* Roles, memberships, the database's owner, privileges and settings, and large objects. */
Status import_compare_globals(Import *self);
/* Makes the target's large objects equal to the source's, in one transaction. */
Status import_copy_large_objects(Import *self);

// --- jobs.c -------------------------------------------------------------------------------------

/* Sets `jobs` and `job_owners` from the pg_cron jobs that run in the source database. */
Status import_plan_jobs(Import *self);

// --- tables.c -----------------------------------------------------------------------------------

Status import_list_tables(const Import *self, Side *side);
/* Keeps the source's tables from being truncated or rewritten until its transaction ends. */
Status import_lock_tables(const Import *self);
Status import_target_has(const Import *self, const char *relation, bool *out);
/* The statements that read the first `count` columns, and that write the stored ones. */
const char *import_copy_out_sql(const Import *self, const ImportTable *table, uint32_t count);
const char *import_copy_in_sql(const Import *self, const ImportTable *table);
/* Appends the source's rows to the target's, in its open transaction. */
Status import_pipe_rows(const Import *self, const ImportTable *table);
/* The same for an extension's table, whose present rows are deleted. Here it may be a view. */
Status import_replace_member_rows(const Import *self, const ImportTable *table);
/* Makes the target's rows equal to the source's in one transaction, unless they are equal.
   `is_referenced`: foreign keys may point to the table. */
Status import_sync_rows(const Import *self, const ImportTable *table, bool is_referenced,
                        bool *has_copied);
Status import_copy_sequences(const Import *self);
Status import_refresh_views(const Import *self);
/* Creates the partitions that only the source has. */
Status import_add_partitions(const Import *self);

// --- rows.c -------------------------------------------------------------------------------------

typedef struct RowDifference {
    const char *key;    /* "(id)=(7)" */
    const char *column; /* NULL if one side lacks the row */
    const char *result;
} RowDifference;

typedef struct RowComparison {
    uint64_t source_rows;
    bool is_equal;
    ARRAY(RowDifference) examples;
} RowComparison;

/* With `explains`, a table that differs is read again for some of its differences. */
Status import_compare_rows(const Import *self, const ImportTable *table, bool explains,
                           RowComparison *out);
/* `row` is a line of COPY. For a table without a key, it is the row's first bytes. */
const char *import_key_text(const Import *self, const ImportTable *table, Str row);

// --- schema.c, compare.c, rehearse.c, routines.c ------------------------------------------------

/* Everything that pg_dump writes of a schema. */
Status import_compare_schema(Import *self);
/* Compares all, prints the result, and sets the exit code. */
Status import_compare(Import *self, bool ignores_schema, bool json);
/* Prints the findings as lines, or appends them to the elements of a JSON array. */
void import_print_findings(const Import *self, FILE *out, StrBuf *json);
/* Imports in one transaction that is rolled back, and notes everything that fails. */
Status import_rehearse(Import *self, bool has_rows);
/* Notes the routines and jobs among the steps that would fail when they run. */
Status import_check_routines(Import *self, const Steps *steps);

#endif
