// SPDX-License-Identifier: Apache-2.0
//
// A thin layer over types/json.h that keeps the first error.
// See document.h.
#include "foreign/iceberg/document.h"

#include "types/io.h"

static void note(Document *self, Status st)
{
    if (self->status == OK)
        self->status = st;
}

void document_refuse(Document *self, const char *problem)
{
    note(self, error_raise(self->ctx, E_DATA_CORRUPTED, "%s is damaged: %s", self->title, problem));
}

Status document_open(Ctx *ctx, Scope *scope, const char *title, Str text, Document *out)
{
    *out = (Document){.ctx = ctx, .scope = scope, .title = title};
    Status st = str_utf8_valid(text, NULL) ? json_check(ctx, text) : E_INVALID_TEXT;
    if (st == OK) {
        out->root = json_value(text, false);
    } else if (st == E_INVALID_TEXT) {
        error_clear(ctx);
        document_refuse(out, "it is not JSON");
        st = out->status;
    }
    return st;
}

JsonValue document_member(Document *self, JsonValue object, const char *name)
{
    JsonValue value;
    bool found = false;

    if (self->status == OK)
        note(self, ctx_check_cancel(self->ctx));
    if (self->status == OK)
        note(self, json_member(self->ctx, object, str_from(name), &value, &found));
    return found ? value : json_value(STR("null"), false);
}

bool document_has(Document *self, JsonValue object, const char *name)
{
    return json_kind(document_member(self, object, name)) != JSON_NULL;
}

static bool find(Document *self, JsonValue object, const char *name, JsonKind kind, JsonValue *out)
{
    *out = name ? document_member(self, object, name) : object;
    if (self->status == OK && json_kind(*out) != kind)
        document_refuse(self, name ? scope_printf(self->scope, "it lacks a valid \"%s\"", name)
                                   : "a value is of the wrong kind");
    return self->status == OK;
}

Str document_text(Document *self, JsonValue object, const char *name)
{
    StrBuf buffer = {0};
    JsonValue value;

    if (find(self, object, name, JSON_STRING, &value))
        note(self, json_print_plain(self->ctx, &buffer, value));
    Str text = str_from(self->status == OK ? scope_strdup(self->scope, strbuf_c(&buffer)) : "");
    strbuf_free(&buffer);
    return text;
}

int64_t document_number(Document *self, JsonValue object, const char *name)
{
    Datum number = {0};
    JsonValue value;

    if (find(self, object, name, JSON_NUMBER, &value))
        note(self,
             type_input(self->ctx, self->scope, sql_type(OID_INT8), value.bytes, NULL, &number));
    return self->status == OK ? number.int64 : 0;
}

JsonItems document_items(Document *self, JsonValue object, const char *name)
{
    JsonItems items = {0};
    JsonValue value;
    JsonWalk walk;
    bool more = true;

    if (!find(self, object, name, JSON_ARRAY, &value))
        return items;
    json_walk(&walk, value);
    while (more && self->status == OK) {
        note(self, json_next(self->ctx, &walk, NULL, &value, &more));
        if (more && self->status == OK)
            array_push(self->scope, &items, value);
    }
    return items;
}
