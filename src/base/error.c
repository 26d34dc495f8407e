// SPDX-License-Identifier: Apache-2.0
//
// The context's error: one allocation a string, freed when it is cleared. Raising is the slow path,
// so plain formatting into heap strings is fine. One thread a Ctx at a time.
#include "base/error.h"

#include "base/memory.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES_MAX (1 << 20)

typedef struct ErrorRow {
    const char *sqlstate;
    const char *condition;
} ErrorRow;

static const ErrorRow error_rows[STATUS_COUNT] = {
    [OK] = {"00000", "successful_completion"},
#define ERROR_DEF(name, sqlstate, condition) [name] = {sqlstate, condition},
#include "base/errors.def"
#undef ERROR_DEF
};

/* Each short statement does it, and gcc clears a struct of this size with `rep stos`, which takes
   longer to begin than all these stores. */
void ctx_init(Ctx *ctx)
{
    Error *error = &ctx->error;

    ctx->work_left = 0;
    error->status = OK;
    error->message = error->detail = error->hint = error->where = NULL;
    error->schema_name = error->table_name = error->column_name = error->constraint_name = NULL;
    error->position = 0;
    error->routine = NULL;
    error->datatype_name = NULL;
    error->sqlstate[0] = '\0';
    ctx->cancel = NULL;
}

void ctx_free(Ctx *ctx)
{
    error_clear(ctx);
}

static void set_format(char **slot, const char *format, va_list args) PRINTF_LIKE(2, 0);

/* A message may quote a value of any size. Measuring a long text with vsnprintf is slow. */
static void set_format(char **slot, const char *format, va_list args)
{
    char *whole = NULL;
    int length = vasprintf(&whole, format, args);

    ASSERT(length >= 0);
    int kept = MIN(length, TEXT_BYTES_MAX);
    while (kept > 0 && (whole[kept] & 0xc0) == 0x80)
        kept--;
    mem_free(*slot);
    *slot = mem_alloc((size_t)kept + sizeof "...");
    memcpy(*slot, whole, (size_t)kept);
    memcpy(*slot + kept, kept < length ? "..." : "\0\0\0", sizeof "...");
    free(whole);
}

int error_raise(Ctx *ctx, Status status, const char *format, ...)
{
    ASSERT(status != OK && status < STATUS_COUNT);
    if (ctx->error.status != OK)
        return ctx->error.status;
    va_list args;
    va_start(args, format);
    set_format(&ctx->error.message, format, args);
    va_end(args);
    ctx->error.status = status;
    return status;
}

void error_detail(Ctx *ctx, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    set_format(&ctx->error.detail, format, args);
    va_end(args);
}

void error_hint(Ctx *ctx, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    set_format(&ctx->error.hint, format, args);
    va_end(args);
}

void error_where(Ctx *ctx, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    set_format(&ctx->error.where, format, args);
    va_end(args);
}

static void set_name(char **slot, const char *name)
{
    mem_free(*slot);
    *slot = name ? mem_strdup(name) : NULL;
}

void error_object(Ctx *ctx, const char *schema, const char *table, const char *column,
                  const char *constraint)
{
    set_name(&ctx->error.schema_name, schema);
    set_name(&ctx->error.table_name, table);
    set_name(&ctx->error.column_name, column);
    set_name(&ctx->error.constraint_name, constraint);
}

void error_datatype(Ctx *ctx, const char *name)
{
    set_name(&ctx->error.datatype_name, name);
}

void error_position(Ctx *ctx, int32_t position)
{
    if (ctx->error.position == 0 && position > 0)
        ctx->error.position = position;
}

void error_clear(Ctx *ctx)
{
    Error *error = &ctx->error;

    if (error->status == OK) /* nearly always: statements begin with this */
        return;
    mem_free(error->message);
    mem_free(error->detail);
    mem_free(error->hint);
    mem_free(error->where);
    mem_free(error->schema_name);
    mem_free(error->table_name);
    mem_free(error->column_name);
    mem_free(error->constraint_name);
    mem_free(error->datatype_name);
    *error = (Error){0};
}

void error_adopt(Ctx *parent, Ctx *child)
{
    if (child->error.status == OK)
        return;
    if (parent->error.status != OK) {
        error_clear(child);
        return;
    }
    parent->error = child->error;
    child->error = (Error){0};
}

const char *error_sqlstate(Status status)
{
    ASSERT(status < STATUS_COUNT);
    return error_rows[status].sqlstate;
}

bool error_blames_value(Status status)
{
    const char *state = error_sqlstate(status);

    return status != E_INSUFFICIENT_PRIVILEGE &&
           (!strncmp(state, "22", 2) || !strncmp(state, "23", 2) || !strncmp(state, "42", 2));
}

const char *error_condition(Status status)
{
    ASSERT(status < STATUS_COUNT);
    return error_rows[status].condition;
}

Status ctx_check_cancel(Ctx *ctx)
{
    if (ctx->cancel == NULL || !atomic_load_explicit(ctx->cancel, memory_order_relaxed))
        return OK;
    return error_raise(ctx, E_QUERY_CANCELED, "canceling statement due to user request");
}

Status ctx_charge(Ctx *ctx, uint64_t units)
{
    if (ctx->work_left && units >= ctx->work_left)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "work limit exceeded");
    if (ctx->work_left)
        ctx->work_left -= units;
    return ctx_check_cancel(ctx);
}

const char *error_code(const Error *error)
{
    return error->sqlstate[0] ? error->sqlstate : error_sqlstate(error->status);
}
#define CONTEXT_BYTES_MAX 8192

void error_add_context(Ctx *ctx, const char *format, ...)
{
    char *before = ctx->error.where;
    va_list args;

    if (ctx->error.status == OK || (before && strlen(before) > CONTEXT_BYTES_MAX))
        return;
    va_start(args, format);
    char *line = mem_vprintf(format, args);
    va_end(args);
    ctx->error.where = mem_printf("%s%s%s", before ? before : "", before ? "\n" : "", line);
    mem_free(line);
    mem_free(before);
}
