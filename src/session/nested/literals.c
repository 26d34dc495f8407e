// SPDX-License-Identifier: Apache-2.0
//
// Whether a reading still holds is known only after binding, which finds the statement's tables. If
// it does not, the statement is bound once more. See literals.h.
#include "session/nested/literals.h"

#include "base/hash.h"
#include "catalog/fill_time.h"
#include "session/session_int.h"
#include "sql/optimise/partition_trial.h"
#include "sql/plan/literal_context.h"
#include "sql/plan/traits.h"

/* They travel with every relayed request. Beyond this many, the oldest is forgotten. */
#define READINGS_MAX 128u

typedef struct Reading {
    uint64_t identity;
    uint64_t stamp; /* of what the statement's names meant */
    TypeIoContext io;
} Reading;

typedef struct LiteralReadings {
    ARRAY(Reading) all; /* the oldest first */
} LiteralReadings;

static Reading *find_reading(const Session *session, uint64_t identity)
{
    const LiteralReadings *self = session->nested.readings;

    for (uint32_t i = 0; self && identity && i < self->all.count; i++) {
        if (self->all.data[i].identity == identity)
            return &self->all.data[i];
    }
    return NULL;
}

static Reading *add_reading(Session *session)
{
    if (!session->nested.readings)
        session->nested.readings = scope_new(session->scope, LiteralReadings);
    LiteralReadings *self = session->nested.readings;

    if (self->all.count == READINGS_MAX)
        memmove(self->all.data, self->all.data + 1, --self->all.count * sizeof(Reading));
    array_push(session->scope, &self->all, (Reading){0});
    return &self->all.data[self->all.count - 1];
}

static uint64_t stamp_of(const BindEnv *env, const PlannedStatement *statement)
{
    uint64_t stamp = hash_xxh64(env->search_path, env->search_path_count * sizeof(Oid));

    for (uint32_t i = 0; i < statement->tables_count; i++) {
        const Object *table = catalog_by_oid(env->catalog, statement->tables[i]);

        stamp += hash_combine(statement->tables[i], table ? object_changed_at(table) : 0);
    }
    return stamp;
}

static const TypeIoContext *context_of(const Session *session, Scope *scope, const Reading *reading)
{
    TypeIoContext *io = scope_new(scope, TypeIoContext);

    *io = session->io;
    io->date_order = reading->io.date_order;
    io->interval_style = reading->io.interval_style;
    io->zone = reading->io.zone;
    io->now_us = reading->io.now_us;
    return io;
}

Status literals_bind(Session *session, Scope *scope, BindEnv *env, const NestedQuery *query,
                     PlannedStatement *out, bool *follows_session)
{
    Status st = OK;
    const Reading *known = find_reading(session, query->identity);

    *follows_session = false;
    if (known) {
        BindEnv first = *env;
        uint64_t stamp = known->stamp;

        env->io = context_of(session, scope, known);
        st = sql_bind_to_run(&session->ctx, scope, env, query->ast, out);
        env->io = first.io;
        if (st == OK && stamp_of(env, out) == stamp)
            return OK;
        error_clear(&session->ctx);
        *env = first;
    }
    TRY(sql_bind_to_run(&session->ctx, scope, env, query->ast, out));
    if (!out->plan || !plan_traits(out->plan).has_datetime_constant)
        goto done;
    *follows_session = !query->identity;
    if (!query->identity || env->param_values) /* these constants may be variables */
        goto done;
    Reading *reading = find_reading(session, query->identity);
    if (!reading)
        reading = add_reading(session);
    *reading = (Reading){query->identity, stamp_of(env, out), session->io};
done:
    return st;
}

bool literals_are_remembered(const Session *session)
{
    return session->nested.readings != NULL;
}

void literals_export(const Session *session, StrBuf *out)
{
    const LiteralReadings *self = session->nested.readings;

    bytes_put_u32(out, self->all.count);
    for (const Reading *at = self->all.data; at < self->all.data + self->all.count; at++) {
        bytes_put_u64(out, at->identity);
        bytes_put_u64(out, at->stamp);
        literal_context_encode(out, &at->io);
    }
}

void literals_import(Session *session, ByteReader *reader)
{
    if (session->nested.readings)
        session->nested.readings->all.count = 0;
    for (uint32_t count = bytes_take_count(reader, 2 * sizeof(uint64_t)); count > 0; count--) {
        Reading *reading = add_reading(session);

        reading->identity = bytes_take_u64(reader);
        reading->stamp = bytes_take_u64(reader);
        literal_context_decode(reader, &reading->io);
    }
}
