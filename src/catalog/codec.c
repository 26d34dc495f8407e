// SPDX-License-Identifier: Apache-2.0
//
// One description of each object serves both directions: a Coder either writes or reads every field
// it is shown, so that encoding and decoding cannot drift apart. See codec.h.
#include "catalog/codec.h"

#include "catalog/acl.h"
#include "catalog/class/class.h"
#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "catalog/types/collation.h"
#include "func/index/opclass.h"
#include "types/collation/key_collation.h"
#include "types/numeric.h"

/* Format 1 had no privileges, limits, foreign keys and types, format 2 no check options and INCLUDE
   columns, format 3 no sampled rows, format 4 no `since`, format 5 no composite types, collations
   and index methods; they are read, not written. Format 7 adds the collations of index keys. Format
   8 adds what PostgreSQL 16 to 18 added to columns, constraints and memberships, and format 9 what
   table inheritance needs. Format 10 adds the methods hnsw and ivfflat. Only objects that need one
   of these formats are written in it, so a program that cannot maintain them refuses them. */
#define FORMAT                        10
#define FORMAT_VECTOR_INDEXES         10
#define FORMAT_INHERITANCE            9
#define FORMAT_POSTGRES_18            8
#define FORMAT_KEY_COLLATIONS         7
#define FORMAT_WITHOUT_KEY_COLLATIONS 6
#define FORMAT_MIN                    1

typedef struct Coder {
    StrBuf *out; /* NULL: reading */
    Scope *scope;
    Str in;
    char format;
    bool failed;
} Coder;

static void code_bytes(Coder *c, void *bytes, size_t count)
{
    if (c->out) {
        strbuf_append(c->out, bytes, count);
    } else if (c->in.len < count) {
        c->failed = true;
        memset(bytes, 0, count);
    } else {
        memcpy(bytes, c->in.ptr, count);
        c->in = (Str){c->in.ptr + count, c->in.len - count};
    }
}

/* A damaged byte must not become a bool that is neither true nor false. */
static void code_bool(Coder *c, void *value, size_t count)
{
    uint8_t byte = 0;

    if (c->out) {
        code_bytes(c, value, count);
        return;
    }
    code_bytes(c, &byte, count);
    c->failed = c->failed || byte > 1;
    *(bool *)value = byte == 1;
}

static_assert(sizeof(bool) == 1, "a bool is one byte in a row");

#define code(c, field) \
    _Generic((field), bool * : code_bool, default : code_bytes)((c), (field), sizeof *(field))

/* What is written may be read by others meanwhile: nothing is stored into it, not even what it has
   already. */
#define keep(c, field, value)  \
    do {                       \
        if ((c)->out == NULL)  \
            (field) = (value); \
    } while (0)

static void code_str(Coder *c, Str *text)
{
    uint32_t length = (uint32_t)text->len;

    code(c, &length);
    if (c->out) {
        strbuf_append(c->out, text->ptr, length);
        return;
    }
    if (c->in.len < length) {
        c->failed = true;
        *text = (Str){0};
        return;
    }
    *text = str_copy(c->scope, (Str){c->in.ptr, length});
    c->in = (Str){c->in.ptr + length, c->in.len - length};
}

/* The count of an array, and its memory when reading: at most what the input could hold. */
static void code_array(Coder *c, uint32_t *count, void **items, size_t item_bytes)
{
    code(c, count);
    if (c->out)
        return;
    if (*count > c->in.len + 1) {
        c->failed = true;
        *count = 0;
    }
    *items = scope_alloc(c->scope, item_bytes * MAX(*count, 1));
}

/* The text of a long numeric follows its fixed part, which is stored without the pointer. */
static void code_numeric(Coder *c, Numeric *value, bool is_null)
{
    Numeric fixed = is_null ? (Numeric){0} : *value;
    Str text = {0};

    if (c->out && fixed.kind == NUMERIC_LONG) {
        text = strview_str(&value->text);
        fixed.coefficient = 0;
    }
    code(c, &fixed);
    if (fixed.kind == NUMERIC_LONG && !is_null) {
        code_str(c, &text);
        c->failed |= !numeric_view_long(text, &fixed);
    }
    if (c->out == NULL)
        *value = fixed;
}

static void code_datum(Coder *c, Datum *datum)
{
    code(c, &datum->type);
    code(c, &datum->is_null);
    if (type_info(datum->type.oid) == NULL)
        c->failed = true;
    if (c->failed || datum->is_null)
        return;
    if (type_phys(datum->type) == PHYS_STRING) {
        Str text = c->out ? strview_str(&datum->string) : (Str){0};
        code_str(c, &text);
        if (c->out == NULL)
            datum->string = strview_make(text.ptr, text.len);
        return;
    }
    if (type_phys(datum->type) == PHYS_NUMERIC)
        code_numeric(c, &datum->numeric, false);
    else
        code(c, &datum->bytes);
}

static void code_key(Coder *c, KeyColumn *key)
{
    code(c, &key->type);
    code(c, &key->descending);
    code(c, &key->nulls_first);
}

static void code_acl(Coder *c, Object *object)
{
    AclItem *items = (AclItem *)object->acl;
    bool present = items != NULL;

    code(c, &present);
    if (!present)
        return;
    code_array(c, &object->acl_count, (void **)&items, sizeof *items);
    for (uint32_t i = 0; i < object->acl_count; i++) {
        code(c, &items[i].grantee);
        code(c, &items[i].grantor);
        code(c, &items[i].privileges);
        code(c, &items[i].grantable);
    }
    keep(c, object->acl, items);
}

static void open_schema(Coder *c, Object *object)
{
    AclItem *items = scope_new_array(c->scope, AclItem, 2);

    items[0] = (AclItem){object->owner, object->owner, acl_all(OBJECT_SCHEMA), 0};
    items[1] = (AclItem){0, object->owner, acl_all(OBJECT_SCHEMA), 0};
    object->acl = items;
    object->acl_count = 2;
}

static void code_object(Coder *c, Object *object)
{
    code(c, &object->kind);
    code(c, &object->oid);
    code(c, &object->database);
    code(c, &object->schema);
    code(c, &object->owner);
    code_str(c, &object->name);
    code_str(c, &object->comment);
    if (c->format >= 6)
        code_str(c, &object->properties);
    if (c->format > 1)
        code_acl(c, object);
    else if (object->kind == OBJECT_SCHEMA) /* everybody might use it then */
        open_schema(c, object);
}

static void code_column(Coder *c, Column *column)
{
    code(c, &column->id);
    code_str(c, &column->name);
    code(c, &column->type);
    code(c, &column->not_null);
    code_str(c, &column->default_sql);
    code(c, &column->generated);
    code(c, &column->sequence);
    /* Earlier releases stored a generated column in this state after SET GENERATED. */
    if (c->out == NULL && column_is_identity(column) && column->sequence == 0 &&
        column->default_sql.len)
        column->generated = GENERATED_STORED;
    code_str(c, &column->comment);
    code_datum(c, &column->missing);
    if (c->format >= 2)
        code(c, &column->domain);
    if (c->format >= 6)
        code(c, &column->collation);
    if (c->format < 8)
        return;
    code(c, &column->is_virtual);
    code_str(c, &column->not_null_name);
    code_str(c, &column->not_null_comment);
    if (c->format >= 9)
        code(c, &column->only_inherited);
}

static void code_columns(Coder *c, uint32_t *count, const Column **columns)
{
    Column *items = (Column *)*columns;

    code_array(c, count, (void **)&items, sizeof *items);
    for (uint32_t i = 0; i < *count; i++)
        code_column(c, &items[i]);
    keep(c, *columns, items);
}

static void code_ids(Coder *c, uint32_t *count, const uint32_t **ids)
{
    uint32_t *items = (uint32_t *)*ids;

    code_array(c, count, (void **)&items, sizeof *items);
    for (uint32_t i = 0; i < *count; i++)
        code(c, &items[i]);
    keep(c, *ids, items);
}

static void code_key_collation(Coder *c, KeyColumn *key)
{
    Str locale = key->collation ? key->collation->locale : (Str){0};
    Str version = key->collation ? key->collation->version : (Str){0};

    code_str(c, &locale);
    code_str(c, &version);
    if (c->out || c->failed || locale.len == 0)
        return;
    key->collation = key_collation_get(locale, version);
    c->failed = key->collation == NULL;
}

static void code_index(Coder *c, Index *index)
{
    IndexColumn *columns = (IndexColumn *)index->columns;

    code_object(c, &index->object);
    code(c, &index->table);
    code(c, &index->relation_id);
    code(c, &index->unique);
    code(c, &index->primary);
    code(c, &index->clustered);
    code(c, &index->constraint);
    code(c, &index->constraint_oid);
    code_array(c, &index->columns_count, (void **)&columns, sizeof *columns);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        code(c, &columns[i].column);
        code_str(c, &columns[i].expr_sql);
        code_key(c, &columns[i].key);
    }
    keep(c, index->columns, columns);
    code_str(c, &index->predicate_sql);
    code(c, &index->nulls_not_distinct);
    code_str(c, &index->constraint_comment);
    if (c->format >= 3)
        code_ids(c, &index->included_count, &index->included);
    if (c->format < 6)
        return;
    for (uint32_t i = 0; i < index->columns_count; i++) {
        code(c, &columns[i].opclass);
        code(c, &columns[i].collation);
        code_str(c, &columns[i].excludes);
    }
    code(c, &index->method);
    code(c, &index->exclusion);
    code(c, &index->deferrable);
    code(c, &index->initially_deferred);
    code_str(c, &index->options);
    for (uint32_t i = 0; c->format >= 7 && i < index->columns_count; i++)
        code_key_collation(c, &columns[i].key);
    if (c->format >= 8)
        code(c, &index->is_temporal);
}

static void code_schema_version(Coder *c, RowSchema *schema)
{
    RowColumn *columns = (RowColumn *)schema->columns;

    code(c, &schema->version);
    code_array(c, &schema->columns_count, (void **)&columns, sizeof *columns);
    for (uint32_t i = 0; i < schema->columns_count; i++) {
        code(c, &columns[i].column_id);
        code(c, &columns[i].type);
        code_datum(c, &columns[i].missing);
    }
    keep(c, schema->columns, columns);
}

static void code_relation(Coder *c, Relation *relation)
{
    const RowSchema **schemas = (const RowSchema **)relation->schemas;

    code(c, &relation->id);
    code_array(c, &relation->schemas_count, (void **)&schemas, sizeof *schemas);
    for (uint32_t i = 0; i < relation->schemas_count; i++) {
        if (c->out == NULL)
            schemas[i] = scope_new(c->scope, RowSchema);
        code_schema_version(c, (RowSchema *)schemas[i]);
    }
    keep(c, relation->schemas, schemas);
}

static void code_values(Coder *c, Vector *v, uint32_t rows)
{
    if (v->phys == PHYS_NUMERIC) {
        for (uint32_t row = 0; row < rows; row++)
            code_numeric(c, vector_flat(v, Numeric) + row, vector_is_null(v, row));
        return;
    }
    if (v->phys != PHYS_STRING) {
        code_bytes(c, v->values, (size_t)phys_size[v->phys] * rows);
        return;
    }
    StrView *values = v->values;
    for (uint32_t row = 0; row < rows; row++) {
        Str text = c->out ? strview_str(&values[row]) : (Str){0};
        code_str(c, &text);
        if (c->out == NULL)
            values[row] = strview_make(text.ptr, text.len);
    }
}

/* A flat vector, or none. */
static void code_sample(Coder *c, Vector *v, uint32_t rows)
{
    bool present = v->values != NULL, nulls = v->validity != NULL;
    SqlType type = v->type;

    code(c, &present);
    if (!present)
        return;
    code(c, &type);
    code(c, &nulls);
    if (c->out == NULL) {
        if (c->failed || type_info(type.oid) == NULL || rows > c->in.len) {
            c->failed = true;
            return;
        }
        vector_init_flat(v, c->scope, type, rows);
        if (nulls)
            vector_make_validity(v, c->scope, rows);
    }
    if (nulls)
        code_bytes(c, v->validity, bitmap_words(rows) * sizeof(uint64_t));
    code_values(c, v, rows);
}

static void code_column_statistics(Coder *c, ColumnStatistics *column, uint32_t sample_rows)
{
    code(c, &column->column_id);
    code(c, &column->null_fraction);
    code(c, &column->distinct);
    code(c, &column->width);
    code(c, &column->correlation);
    code_array(c, &column->common_count, (void **)&column->common, sizeof(Datum));
    if (c->out == NULL)
        column->common_fraction = scope_new_array(c->scope, double, MAX(column->common_count, 1));
    for (uint32_t i = 0; i < column->common_count; i++) {
        code_datum(c, &column->common[i]);
        code(c, &column->common_fraction[i]);
    }
    code_array(c, &column->bounds_count, (void **)&column->bounds, sizeof(Datum));
    for (uint32_t i = 0; i < column->bounds_count; i++)
        code_datum(c, &column->bounds[i]);
    if (sample_rows)
        code_sample(c, &column->sample, sample_rows);
}

static void code_statistics(Coder *c, TableStatistics **statistics)
{
    bool present = *statistics != NULL;

    code(c, &present);
    if (!present) {
        keep(c, *statistics, NULL);
        return;
    }
    if (c->out == NULL)
        *statistics = scope_new(c->scope, TableStatistics);
    TableStatistics *s = *statistics;
    code(c, &s->rows);
    if (c->format >= 4)
        code(c, &s->sample_rows);
    if (c->format >= 5)
        code(c, &s->since);
    code_array(c, &s->columns_count, (void **)&s->columns, sizeof *s->columns);
    for (uint32_t i = 0; i < s->columns_count; i++)
        code_column_statistics(c, &s->columns[i], s->sample_rows);
}

static void code_table_indexes(Coder *c, Table *table)
{
    const Index **indexes = (const Index **)table->indexes;

    code_array(c, &table->indexes_count, (void **)&indexes, sizeof *indexes);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (c->out == NULL)
            indexes[i] = scope_new(c->scope, Index);
        code_index(c, (Index *)indexes[i]);
    }
    keep(c, table->indexes, indexes);
}

static void code_checks(Coder *c, uint32_t *count, const CheckConstraint **out)
{
    CheckConstraint *checks = (CheckConstraint *)*out;

    code_array(c, count, (void **)&checks, sizeof *checks);
    for (uint32_t i = 0; i < *count; i++) {
        code(c, &checks[i].oid);
        code_str(c, &checks[i].name);
        code_str(c, &checks[i].expr_sql);
        code(c, &checks[i].not_valid);
        code_str(c, &checks[i].comment);
        if (c->format < 8)
            continue;
        code(c, &checks[i].not_enforced);
        code(c, &checks[i].not_null_attnum);
        if (c->format < 9)
            continue;
        code(c, &checks[i].no_inherit);
        code(c, &checks[i].only_inherited);
    }
    keep(c, *out, checks);
}

static void code_foreign_key(Coder *c, ForeignKey *key)
{
    uint32_t referenced_count = key->columns_count;

    code(c, &key->oid);
    code_str(c, &key->name);
    code_str(c, &key->comment);
    code(c, &key->references);
    code(c, &key->index);
    code_ids(c, &key->columns_count, &key->columns);
    code_ids(c, &referenced_count, &key->referenced_columns);
    c->failed = c->failed || referenced_count != key->columns_count;
    code(c, &key->on_update);
    code(c, &key->on_delete);
    code_ids(c, &key->delete_columns_count, &key->delete_columns);
    code(c, &key->match_full);
    code(c, &key->deferrable);
    code(c, &key->initially_deferred);
    code(c, &key->not_valid);
    if (c->format < 8)
        return;
    code(c, &key->not_enforced);
    code(c, &key->has_period);
}

static void code_foreign_keys(Coder *c, Table *table)
{
    ForeignKey *keys = (ForeignKey *)table->foreign_keys;

    code_array(c, &table->foreign_keys_count, (void **)&keys, sizeof *keys);
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        code_foreign_key(c, &keys[i]);
    keep(c, table->foreign_keys, keys);
    code_ids(c, &table->referrers_count, &table->referrers);
}

static void code_view(Coder *c, View *view);

static void code_definition(Coder *c, Table *table)
{
    View *view = (View *)table->definition;
    bool present = view != NULL;

    code(c, &present);
    if (!present)
        return;
    if (c->out == NULL) {
        view = scope_new(c->scope, View);
        view->object = table->object;
        view->object.kind = OBJECT_VIEW;
    }
    code_view(c, view);
    keep(c, table->definition, view);
}

static void code_table(Coder *c, Table *table)
{
    KeyColumn *keys = (KeyColumn *)table->key_columns;
    uint32_t *key_at = (uint32_t *)table->key_column_at;

    code(c, &table->relation_id);
    code_columns(c, &table->columns_count, &table->columns);
    code(c, &table->next_column_id);
    code_relation(c, &table->relation);
    code_array(c, &table->key_columns_count, (void **)&keys, sizeof *keys);
    if (c->out == NULL)
        key_at = scope_new_array(c->scope, uint32_t, MAX(table->key_columns_count, 1));
    for (uint32_t i = 0; i < table->key_columns_count; i++) {
        code_key(c, &keys[i]);
        code(c, &key_at[i]);
    }
    keep(c, table->key_columns, keys);
    keep(c, table->key_column_at, key_at);
    code_table_indexes(c, table);
    code_checks(c, &table->checks_count, &table->checks);
    if (c->format > 1)
        code_foreign_keys(c, table);
    code_str(c, &table->options);
    code(c, &table->rows_estimate);
    code_statistics(c, &table->statistics);
    if (c->format >= 3)
        code_definition(c, table);
}

static void code_sequence(Coder *c, Sequence *sequence)
{
    code(c, &sequence->type);
    code(c, &sequence->start);
    code(c, &sequence->increment);
    code(c, &sequence->min);
    code(c, &sequence->max);
    code(c, &sequence->cache);
    code(c, &sequence->cycle);
    code(c, &sequence->owned_by_table);
    code(c, &sequence->owned_by_column);
    code(c, &sequence->state);
    code(c, &sequence->first);
}

static void code_source(Coder *c, ViewSource *source)
{
    uint32_t *ids = (uint32_t *)source->column_ids;
    Str *names = (Str *)source->column_names;
    bool *used = (bool *)source->column_used;

    code_str(c, &source->schema);
    code_str(c, &source->name);
    code(c, &source->oid);
    code_array(c, &source->columns_count, (void **)&ids, sizeof *ids);
    if (c->out == NULL) {
        names = scope_new_array(c->scope, Str, MAX(source->columns_count, 1));
        used = scope_new_array(c->scope, bool, MAX(source->columns_count, 1));
    }
    for (uint32_t i = 0; i < source->columns_count; i++) {
        code(c, &ids[i]);
        code_str(c, &names[i]);
        code(c, &used[i]);
    }
    keep(c, source->column_ids, ids);
    keep(c, source->column_names, names);
    keep(c, source->column_used, used);
}

static void code_view(Coder *c, View *view)
{
    Oid *depends = (Oid *)view->depends;
    ViewSource *sources = (ViewSource *)view->sources;

    code_str(c, &view->query_sql);
    code_columns(c, &view->columns_count, &view->columns);
    code_array(c, &view->depends_count, (void **)&depends, sizeof *depends);
    for (uint32_t i = 0; i < view->depends_count; i++)
        code(c, &depends[i]);
    keep(c, view->depends, depends);
    code_array(c, &view->sources_count, (void **)&sources, sizeof *sources);
    for (uint32_t i = 0; i < view->sources_count; i++)
        code_source(c, &sources[i]);
    keep(c, view->sources, sources);
    if (c->format < 3)
        return;
    code(c, &view->check_option);
    code(c, &view->materialized);
    code(c, &view->populated);
}

static void code_role(Coder *c, Role *role)
{
    code(c, &role->superuser);
    code(c, &role->login);
    code(c, &role->create_db);
    code(c, &role->create_role);
    code(c, &role->inherit);
    code_str(c, &role->password);
    if (c->format == 1) {
        role->connection_limit = -1;
        role->replication = role->bypass_rls = role->superuser;
        return;
    }
    code(c, &role->replication);
    code(c, &role->bypass_rls);
    code(c, &role->connection_limit);
    code(c, &role->expires);
    code(c, &role->valid_until);
    Membership *memberships = (Membership *)role->memberships;
    code_array(c, &role->memberships_count, (void **)&memberships, sizeof *memberships);
    for (uint32_t i = 0; i < role->memberships_count; i++) {
        code(c, &memberships[i].role);
        code(c, &memberships[i].grantor);
        code(c, &memberships[i].admin);
        if (c->format < 8)
            continue;
        code(c, &memberships[i].cannot_set);
        code(c, &memberships[i].inherit);
    }
    keep(c, role->memberships, memberships);
}

static void code_database(Coder *c, Database *database)
{
    if (c->format > 1)
        code(c, &database->connection_limit);
    else
        database->connection_limit = -1;
}

static void code_type(Coder *c, UserType *type)
{
    EnumLabel *labels = (EnumLabel *)type->labels;

    code(c, &type->is_domain);
    code_array(c, &type->labels_count, (void **)&labels, sizeof *labels);
    for (uint32_t i = 0; i < type->labels_count; i++) {
        code(c, &labels[i].oid);
        code(c, &labels[i].value);
        code_str(c, &labels[i].name);
    }
    keep(c, type->labels, labels);
    code(c, &type->base);
    code(c, &type->base_domain);
    code(c, &type->not_null);
    code_str(c, &type->default_sql);
    code_checks(c, &type->checks_count, &type->checks);
    if (c->format >= 6) {
        code_columns(c, &type->columns_count, &type->columns);
        code(c, &type->collation);
    }
}

static void code_fields(Coder *c, const ClassField *fields, char *base)
{
    uint8_t known = 0;

    while (fields[known].bytes)
        known++;
    uint8_t stored = known;
    code(c, &stored);
    c->failed |= stored > known;
    for (const ClassField *field = fields; !c->failed && field < fields + stored; field++) {
        void *member = base + field->offset;
        uint32_t *count = (uint32_t *)(base + field->count_offset);
        switch (field->kind) {
        case FIELD_OID:
        case FIELD_PLAIN: code_bytes(c, member, field->bytes); break;
        case FIELD_BOOL: code_bool(c, member, 1); break;
        case FIELD_STR: code_str(c, member); break;
        case FIELD_ARRAY:
            code_array(c, count, member, field->bytes);
            for (uint32_t i = 0; i < *count; i++)
                code_fields(c, field->element, *(char **)member + i * field->bytes);
            break;
        }
    }
}

static size_t object_bytes(ObjectKind kind)
{
    switch (kind) {
    case OBJECT_DATABASE: return sizeof(Database);
    case OBJECT_SCHEMA: return sizeof(Schema);
    case OBJECT_TABLE: return sizeof(Table);
    case OBJECT_INDEX: return sizeof(Index);
    case OBJECT_SEQUENCE: return sizeof(Sequence);
    case OBJECT_VIEW: return sizeof(View);
    case OBJECT_ROLE: return sizeof(Role);
    case OBJECT_TYPE: return sizeof(UserType);
    default: return object_class(kind) ? object_class(kind)->bytes : 0;
    }
}

/* What follows the common part. */
static void code_rest(Coder *c, Object *object)
{
    if (object_class(object->kind)) {
        code_fields(c, class_common_fields, (char *)object);
        code_fields(c, object_class(object->kind)->fields, (char *)object);
    }
    switch (object->kind) {
    case OBJECT_TABLE: code_table(c, (Table *)object); break;
    case OBJECT_INDEX: code_index(c, (Index *)object); break;
    case OBJECT_SEQUENCE: code_sequence(c, (Sequence *)object); break;
    case OBJECT_VIEW: code_view(c, (View *)object); break;
    case OBJECT_ROLE: code_role(c, (Role *)object); break;
    case OBJECT_DATABASE: code_database(c, (Database *)object); break;
    case OBJECT_TYPE: code_type(c, (UserType *)object); break;
    default: break;
    }
}

static char index_format(const Index *index)
{
    if (index->method == METHOD_HNSW || index->method == METHOD_IVFFLAT)
        return FORMAT_VECTOR_INDEXES;
    if (index->is_temporal)
        return FORMAT_POSTGRES_18;
    return index_is_collated(index) ? FORMAT_KEY_COLLATIONS : FORMAT_WITHOUT_KEY_COLLATIONS;
}

static char table_format(const Table *table)
{
    char format = FORMAT_WITHOUT_KEY_COLLATIONS;
    bool needs_18 = false;

    for (uint32_t i = 0; i < table->indexes_count; i++)
        format = MAX(format, index_format(table->indexes[i]));
    for (uint32_t i = 0; i < table->columns_count; i++)
        needs_18 |= table->columns[i].is_virtual || table->columns[i].not_null_name.len;
    for (uint32_t i = 0; i < table->checks_count; i++)
        needs_18 |= table->checks[i].not_enforced || table->checks[i].not_null_attnum;
    for (uint32_t i = 0; i < table->foreign_keys_count; i++)
        needs_18 |= table->foreign_keys[i].not_enforced || table->foreign_keys[i].has_period;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].only_inherited)
            return MAX(format, FORMAT_INHERITANCE);
    }
    for (uint32_t i = 0; i < table->checks_count; i++) {
        if (table->checks[i].no_inherit || table->checks[i].only_inherited)
            return MAX(format, FORMAT_INHERITANCE);
    }
    return needs_18 ? MAX(format, FORMAT_POSTGRES_18) : format;
}

static char role_format(const Role *role)
{
    for (uint32_t i = 0; i < role->memberships_count; i++) {
        if (role->memberships[i].cannot_set || role->memberships[i].inherit != INHERIT_AS_MEMBER)
            return FORMAT_POSTGRES_18;
    }
    return FORMAT_WITHOUT_KEY_COLLATIONS;
}

/* The oldest format that holds all of the object. */
static char format_of(const Object *object)
{
    switch (object->kind) {
    case OBJECT_TABLE: return table_format((const Table *)object);
    case OBJECT_INDEX: return index_format((const Index *)object);
    case OBJECT_ROLE: return role_format((const Role *)object);
    default: return FORMAT_WITHOUT_KEY_COLLATIONS;
    }
}

void catalog_encode(StrBuf *out, const Object *object)
{
    Coder coder = {.out = out, .format = format_of(object)};

    strbuf_append_char(out, coder.format);
    code_object(&coder, (Object *)object);
    code_rest(&coder, (Object *)object);
}

Status catalog_decode(Ctx *ctx, Scope *scope, Str bytes, Object **out)
{
    Coder coder = {.scope = scope, .in = bytes};
    Object head = {0};

    code(&coder, &coder.format);
    bool known = coder.format >= FORMAT_MIN && coder.format <= FORMAT;
    code_object(&coder, &head);
    size_t size = coder.failed || !known ? 0 : object_bytes(head.kind);
    if (size == 0)
        return error_raise(ctx, E_DATA_CORRUPTED, "a catalog row is not readable");
    Object *object = scope_alloc(scope, size);
    *object = head;
    code_rest(&coder, object);
    if (coder.failed)
        return error_raise(ctx, E_DATA_CORRUPTED, "the catalog row of \"%.*s\" is cut short",
                           (int)head.name.len, head.name.ptr);
    if (object->kind == OBJECT_TABLE)
        table_ensure_stamps(scope, (Table *)object);
    *out = object;
    return OK;
}
