// SPDX-License-Identifier: Apache-2.0
//
// Tables and columns are matched by name. As in PostgreSQL, an update or delete that finds no row
// does nothing, and only row triggers fire. See apply.h.
#include "features/stream/apply.h"
#include "catalog/partition/inheritance.h"

#include "base/network_bytes.h"
#include "catalog/stream/publication.h"
#include "features/stream/stream_int.h"
#include "foreign/connection.h"
#include "session/nested/nested.h"
#include "types/ops.h"

/* Statements are prepared again when a table has had this many forms. */
#define FORMS_MAX 256u

typedef struct MappedColumn {
    Str name;
    bool is_identity;    /* the publisher sends its old value */
    bool is_key;         /* rows are found by it */
    const char *cast;    /* converts an old value as the local column has; may be empty */
    bool lacks_equality; /* so its text is compared */
    bool is_exact;       /* equal values are identical */
} MappedColumn;

typedef struct Statement {
    Prepared *prepared;
    Datum *params;
    PointPath *path;
} Statement;

typedef struct MappedTable {
    Scope *scope, *local_scope, *forms_scope; /* each inside the one before */
    Str schema_name, name;
    const char *sql_name;
    uint64_t catalog_version; /* of what is known about the local table */
    uint64_t copied_lsn;      /* UINT64_MAX: it is not subscribed */
    const char *only;         /* "ONLY " unless the table is partitioned */
    Oid oid;                  /* of the local table */
    bool is_unique, has_triggers;
    bool needs_origin_choice; /* see origins_need_choice */
    uint32_t count;
    MappedColumn *columns;
    StrMap *forms;
} MappedTable;

/* A form is a message type, and then these bits for each column. */
enum { FORM_SET = 1, FORM_EQUALS = 2, FORM_IS_NULL = 4 };

typedef struct Value {
    char kind; /* 'n' NULL, 'u' unchanged, 't' text */
    Str text;
} Value;

struct Applier {
    Scope *scope, *scratch;
    OwnSession *own;
    Ctx *ctx;
    Oid subscription;
    Origins *origins;
    U64Map *tables; /* by the publisher's oid */
    StrBuf sql;
};

Applier *applier_new(Scope *scope, OwnSession *own, Oid subscription, Origins *origins)
{
    Applier *self = scope_new(scope, Applier);

    *self = (Applier){.scope = scope,
                      .scratch = scope_open(scope, "change"),
                      .own = own,
                      .ctx = session_ctx(own->session),
                      .subscription = subscription,
                      .origins = origins,
                      .tables = u64map_new(scope)};
    strbuf_init_in(&self->sql, scope);
    return self;
}

static Status malformed(Ctx *ctx)
{
    error_raise(ctx, E_PROTOCOL_VIOLATION, "the publisher sent a malformed message");
    return E_PROTOCOL_VIOLATION;
}

// --- Relation messages --------------------------------------------------------------------------

/* The replica identity's index, or else the primary key; NULL if there is neither. */
static const Index *find_key(const Table *table)
{
    const Index *key = table_identity_index(table);

    for (uint32_t i = 0; !key && i < table->indexes_count; i++) {
        if (table->indexes[i]->primary && !table->indexes[i]->deferrable)
            key = table->indexes[i];
    }
    return key;
}

static bool key_has(const Index *key, const Column *column)
{
    for (uint32_t i = 0; key && i < key->columns_count; i++) {
        if (key->columns[i].column == column->id)
            return true;
    }
    return false;
}

/* A parameter takes the column's type by itself, but neither its precision nor a row type. A cast
   to a string's length would cut a value that storing refuses. */
static void map_type(const Applier *self, Scope *scope, SqlType type, MappedColumn *column)
{
    const TypeInfo *info = type_info(type.oid);
    bool rounds = !type_equal(type, sql_type(type.oid)) && info->category != 'S';
    Oid element = info->element ? info->element : type.oid;
    const TypeOps *ops = type_ops(element);

    column->lacks_equality = element == OID_JSON || (ops && ops->unordered);
    column->is_exact = element == OID_BOOL || element == OID_INT2 || element == OID_INT4 ||
                       element == OID_INT8 || element == OID_DATE || element == OID_TIMESTAMP ||
                       element == OID_TIMESTAMPTZ || element == OID_UUID || element == OID_BYTEA;
    column->cast = "";
    if (rounds || column->lacks_equality || type_is_user(type.oid))
        column->cast =
            scope_printf(scope, "::%s", nested_type_name(self->own->session, self->scratch, type));
}

/* The local key finds the rows if the publisher sends the old values of all its columns. */
static Status map_columns(Applier *self, const Table *table, MappedTable *mapped)
{
    const Index *key = find_key(table);
    uint32_t covered = 0;

    for (uint32_t i = 0; i < mapped->count; i++) {
        MappedColumn *column = &mapped->columns[i];
        const Column *local = table_column_named(table, column->name);
        if (!local)
            return error_raise(
                self->ctx, E_NOT_IN_PREREQUISITE_STATE,
                "logical replication target relation %s is missing replicated column \"%.*s\"",
                mapped->sql_name, (int)column->name.len, column->name.ptr);
        map_type(self, mapped->local_scope, local->type, column);
        column->is_key = column->is_identity && key_has(key, local);
        covered += column->is_key;
    }
    mapped->is_unique = key && covered == key->columns_count;
    for (uint32_t i = 0; !mapped->is_unique && i < mapped->count; i++)
        mapped->columns[i].is_key = mapped->columns[i].is_identity;
    return OK;
}

static bool has_triggers(const Catalog *catalog, Scope *scope, Oid table)
{
    ClassObjects partitions = catalog_partitions(catalog, scope, table);
    bool found = catalog_parts(catalog, scope, OBJECT_TRIGGER, table).count > 0;

    for (uint32_t i = 0; !found && i < partitions.count; i++)
        found = has_triggers(catalog, scope, ((const Partition *)partitions.data[i])->table);
    return found;
}

/* Looks the local table up, unless the catalog is as it was the last time. */
static Status map_local_table(Applier *self, MappedTable *mapped)
{
    Status st = OK;
    Catalog *catalog = session_catalog(self->own->session);
    bool is_first = mapped->local_scope == NULL;

    catalog_refresh(catalog);
    if (!is_first && mapped->catalog_version == catalog_version(catalog))
        return OK;
    scope_close(mapped->local_scope);
    mapped->local_scope = scope_open(mapped->scope, "local table");
    mapped->forms_scope = scope_open(mapped->local_scope, "statements");
    mapped->forms = NULL;
    mapped->catalog_version = catalog_version(catalog);
    const Schema *schema = catalog_schema(catalog, mapped->schema_name);
    const Object *table =
        schema ? catalog_relation(catalog, schema->object.oid, mapped->name) : NULL;
    if (!table) {
        mapped->copied_lsn = 0; /* its first change fails */
        for (uint32_t i = 0; i < mapped->count; i++) {
            mapped->columns[i].is_key = mapped->columns[i].is_identity;
            mapped->columns[i].cast = "";
        }
        return OK;
    }
    const SubscribedTable *part =
        subscribed_table(catalog, self->scratch, self->subscription, table->oid);
    /* A table that is added later waits for its copy, which the next worker makes. */
    if (!part || (!is_first && mapped->copied_lsn == UINT64_MAX)) {
        mapped->copied_lsn = UINT64_MAX;
        return OK;
    }
    mapped->only = catalog_partition_key(catalog, self->scratch, table->oid) ? "" : "ONLY ";
    mapped->oid = table->oid;
    mapped->needs_origin_choice =
        origins_need_choice(self->origins, self->scratch, (const Table *)table);
    mapped->has_triggers = has_triggers(catalog, self->scratch, table->oid);
    TRY(map_columns(self, (const Table *)table, mapped));
    TRY(progress_get(self->ctx, catalog, part->head.object.oid, &mapped->copied_lsn));
done:
    return st;
}

static Status map_table(Applier *self, ByteReader *message)
{
    uint64_t oid = network_take_uint(message, 4);
    Str schema_name = network_take_text(message), name = network_take_text(message);
    const MappedTable *old = u64map_get(self->tables, oid);
    Scope *scope = scope_open(self->scope, "subscribed table");
    MappedTable *mapped = scope_new(scope, MappedTable);

    scope_close(old ? old->scope : NULL);
    u64map_put(self->tables, oid, mapped);
    connection_append_quoted(&self->sql, "", schema_name, '"');
    connection_append_quoted(&self->sql, ".", name, '"');
    bytes_take_u8(message);
    *mapped = (MappedTable){.scope = scope,
                            .schema_name = str_copy(scope, schema_name),
                            .name = str_copy(scope, name),
                            .sql_name = scope_strdup(scope, strbuf_c(&self->sql)),
                            .only = "",
                            .count = (uint32_t)network_take_uint(message, 2)};
    mapped->columns = scope_new_array(scope, MappedColumn, mapped->count + 1);
    for (uint32_t i = 0; i < mapped->count && !message->bad; i++) {
        mapped->columns[i].is_identity = bytes_take_u8(message) & 1;
        mapped->columns[i].name = str_copy(scope, network_take_text(message));
        bytes_take_u64(message); /* its type */
    }
    return message->bad ? malformed(self->ctx) : OK;
}

// --- statements ---------------------------------------------------------------------------------

/* The parameters of the conditions come first; returns their number. */
static uint32_t put_conditions(StrBuf *sql, const MappedTable *table, const char *bits)
{
    const char *separator = " WHERE ";
    uint32_t params = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        if (!(bits[i] & (FORM_EQUALS | FORM_IS_NULL)))
            continue;
        const MappedColumn *column = &table->columns[i];
        const char *as_text = column->lacks_equality ? "::text" : "";
        connection_append_quoted(sql, separator, column->name, '"');
        if (bits[i] & FORM_EQUALS)
            strbuf_printf(sql, "%s = $%u%s%s", as_text, ++params, column->cast, as_text);
        else /* IS NULL is also true of a row of NULLs */
            strbuf_append_c(sql, *column->cast ? "::text IS NULL" : " IS NULL");
        separator = " AND ";
    }
    return params;
}

/* Values can be equal without being identical, as 1.0 and 1.00 are. The row that prints as the
   publisher's comes first. There may be none, if the local types differ. */
static void put_preference(StrBuf *sql, const MappedTable *table, const char *bits)
{
    const char *separator = " ORDER BY pg_catalog.concat(";
    uint32_t params = 0;
    size_t start = sql->len;

    for (uint32_t i = 0; i < table->count; i++) {
        const MappedColumn *column = &table->columns[i];

        if (!(bits[i] & FORM_EQUALS))
            continue;
        params++;
        if (column->is_exact)
            continue;
        connection_append_quoted(sql, separator, column->name, '"');
        strbuf_printf(sql, ") COLLATE \"C\" = pg_catalog.concat($%u%s)", params, column->cast);
        separator = " AND pg_catalog.concat(";
    }
    if (sql->len > start)
        strbuf_append_c(sql, " DESC");
}

static void put_statement(StrBuf *sql, const MappedTable *table, const char *form)
{
    const char *bits = form + 1, *separator = *form == 'I' ? " (" : " SET ";
    uint32_t params = put_conditions(sql, table, bits);

    strbuf_clear(sql);
    strbuf_printf(sql, "%s %s%s",
                  *form == 'I'   ? "INSERT INTO"
                  : *form == 'U' ? "UPDATE"
                                 : "DELETE FROM",
                  *form == 'I' ? "" : table->only, table->sql_name);
    for (uint32_t i = 0; i < table->count; i++) {
        if (!(bits[i] & FORM_SET))
            continue;
        connection_append_quoted(sql, separator, table->columns[i].name, '"');
        params++;
        if (*form == 'U')
            strbuf_printf(sql, " = $%u", params);
        separator = ", ";
    }
    for (uint32_t i = 0; *form == 'I' && i < params; i++)
        strbuf_printf(sql, "%s$%u", i ? ", " : ") OVERRIDING SYSTEM VALUE VALUES (", i + 1);
    if (*form == 'I') {
        strbuf_append_c(sql, params ? ")" : " DEFAULT VALUES");
        return;
    }
    put_conditions(sql, table, bits);
    if (table->is_unique)
        return;
    /* Of equal rows, only one changes. */
    strbuf_printf(sql, " AND ctid = (SELECT ctid FROM %s%s", table->only, table->sql_name);
    put_conditions(sql, table, bits);
    put_preference(sql, table, bits);
    strbuf_append_c(sql, " LIMIT 1)");
}

static void release_prepared(void *prepared)
{
    session_prepared_unref(prepared);
}

static Status find_statement(Applier *self, MappedTable *table, Str form, Statement **out)
{
    Status st = OK;
    Scope *scope = table->forms_scope;

    if (!table->forms || strmap_count(table->forms) == FORMS_MAX) {
        scope_reset(scope);
        table->forms = strmap_new(scope);
    }
    *out = strmap_get(table->forms, form);
    if (*out)
        return OK;
    Statement *statement = *out = scope_new(scope, Statement);
    put_statement(&self->sql, table, form.ptr);
    TRY(session_prepare_handle(self->own->session, strbuf_str(&self->sql), &statement->prepared));
    scope_defer(scope, release_prepared, statement->prepared);
    statement->params = scope_new_array(scope, Datum, 2 * table->count + 1);
    statement->path =
        point_path_new(scope, self->own->session, statement->prepared, statement->params);
    strmap_put(table->forms, str_copy(scope, form), statement);
done:
    return st;
}

// --- changes ------------------------------------------------------------------------------------

static const Value *take_tuple(Applier *self, const MappedTable *table, ByteReader *message)
{
    Value *values = scope_new_array(self->scratch, Value, table->count + 1);
    bool is_valid = network_take_uint(message, 2) == table->count;

    for (uint32_t i = 0; i < table->count; i++) {
        values[i].kind = (char)bytes_take_u8(message);
        if (values[i].kind == 't')
            values[i].text = bytes_take(message, network_take_uint(message, 4));
        else
            is_valid &= values[i].kind == 'n' || values[i].kind == 'u';
    }
    message->bad |= !is_valid;
    return values;
}

/* Returns all bits. */
static int choose_form(const MappedTable *table, const Value *old, const Value *new,
                       bool sets_same_key, char *form)
{
    int all = 0;

    for (uint32_t i = 0; i < table->count; i++) {
        bool finds = *form != 'I' && table->columns[i].is_key;
        bool is_same = old[i].kind == new[i].kind &&str_equal(old[i].text, new[i].text);
        int bits = 0;

        if (finds && old[i].kind != 'u')
            bits = old[i].kind == 'n' ? FORM_IS_NULL : FORM_EQUALS;
        if (*form != 'D' && new[i].kind != 'u' && (!finds || !is_same || sets_same_key))
            bits |= FORM_SET;
        form[1 + i] = (char)bits;
        all |= bits;
    }
    return all;
}

static Status run_form(Applier *self, MappedTable *table, const char *form, const Value *old,
                       const Value *new)
{
    Status st = OK;
    Session *session = self->own->session;
    Statement *statement;
    uint32_t at = 0, count;

    TRY(find_statement(self, table, str_make(form, table->count + 1), &statement));
    const SqlType *types = prepared_params(statement->prepared, &count);
    for (int bit = FORM_EQUALS; bit >= FORM_SET; bit--) {
        for (uint32_t i = 0; i < table->count; i++) {
            const Value *value = bit == FORM_SET ? &new[i] : &old[i];
            if (!(form[1 + i] & bit))
                continue;
            ASSERT(at < count);
            statement->params[at] = datum_null(types[at]);
            TRY(type_check_utf8(self->ctx, value->text));
            if (value->kind == 't')
                TRY(type_input(self->ctx, self->scratch, types[at], value->text,
                               session_io(session), &statement->params[at]));
            at++;
        }
    }
    if (*form == 'I' && point_path_check(statement->path) == POINT_INSERT &&
        point_path_insert(statement->path))
        return OK;
    session_start_prepared(session, statement->prepared, statement->params);
    TRY(own_session_finish(self->own));
done:
    return st;
}

static Status apply_row(Applier *self, char type, ByteReader *message, uint64_t final_lsn)
{
    Status st = OK;
    MappedTable *table = u64map_get(self->tables, network_take_uint(message, 4));
    bool has_two = bytes_take_u8(message) != 'N' && type == 'U';

    if (!table)
        return malformed(self->ctx);
    TRY(map_local_table(self, table));
    if (final_lsn < table->copied_lsn)
        return OK;
    if (table->needs_origin_choice)
        TRY(origins_check_first_hand(self->ctx, self->origins, table->sql_name));
    const Value *old = take_tuple(self, table, message);
    const Value *new = has_two &&bytes_take_u8(message) ? take_tuple(self, table, message) : old;
    char *form = scope_alloc(self->scratch, table->count + 1);
    *form = type;
    /* An unchanged key is not set, which spares its index, unless UPDATE OF triggers may see it. */
    int bits = choose_form(table, old, new, table->has_triggers, form);
    if (type == 'U' && !(bits & FORM_SET))
        bits = choose_form(table, old, new, true, form);
    if (message->bad || (type != 'I' && !(bits & (FORM_EQUALS | FORM_IS_NULL))))
        return malformed(self->ctx);
    TRY(origins_mark_writes(self->origins, table->oid));
    TRY(nested_begin_change(self->own->session));
    st = run_form(self, table, form, old, new);
    nested_end_change(self->own->session);
done:
    return st;
}

static Status apply_truncate(Applier *self, ByteReader *message, uint64_t final_lsn)
{
    Status st = OK;
    uint64_t count = network_take_uint(message, 4);
    uint8_t options = bytes_take_u8(message);

    for (uint64_t i = 0; i < count; i++) {
        MappedTable *table = u64map_get(self->tables, network_take_uint(message, 4));
        if (!table || message->bad)
            return malformed(self->ctx);
        TRY(map_local_table(self, table));
        if (final_lsn < table->copied_lsn)
            continue;
        if (table->needs_origin_choice)
            TRY(origins_check_first_hand(self->ctx, self->origins, table->sql_name));
        strbuf_printf(&self->sql, "%s %s%s", self->sql.len ? "," : "TRUNCATE", table->only,
                      table->sql_name);
    }
    if (self->sql.len && (options & TRUNCATE_RESTARTS_IDENTITY))
        strbuf_append_c(&self->sql, " RESTART IDENTITY");
    TRY(origins_mark_writes(self->origins, OID_INVALID));
    TRY(own_session_query(self->own, strbuf_c(&self->sql)));
done:
    return st;
}

static Status take_origin(const Applier *self, ByteReader *message, uint64_t final_lsn)
{
    bytes_take_u64(message); /* its position there */
    Str origin = network_take_text(message);

    if (message->bad)
        return malformed(self->ctx);
    origins_receive(self->origins, origin, final_lsn + 1);
    return OK;
}

Status applier_apply(Applier *self, Str message, uint64_t final_lsn)
{
    ByteReader reader = {.rest = message};
    char type = (char)bytes_take_u8(&reader);

    scope_reset(self->scratch);
    strbuf_clear(&self->sql);
    switch (type) {
    case 'R': return map_table(self, &reader);
    case 'I':
    case 'U':
    case 'D': return self->origins->is_skipped ? OK : apply_row(self, type, &reader, final_lsn);
    case 'T': return self->origins->is_skipped ? OK : apply_truncate(self, &reader, final_lsn);
    case 'O': return take_origin(self, &reader, final_lsn);
    case 'Y': return OK; /* a type's name */
    default: return malformed(self->ctx);
    }
}
