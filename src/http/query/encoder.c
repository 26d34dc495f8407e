// SPDX-License-Identifier: Apache-2.0
//
// A result is closed only by the next result or by encoder_finish, because the commit can still
// fail after the last CommandComplete. See encoder.h.
#include "http/query/encoder.h"

#include "base/map.h"
#include "http/query/value.h"
#include "http/text.h"
#include "server/wire.h"

#define MESSAGE_BYTES     ((size_t)64 << 10)
/* Further notices of a statement are dropped. */
#define NOTICES_BYTES_MAX ((size_t)64 << 10)

static bool is_csv(const Encoder *encoder)
{
    return encoder->format == RESULT_CSV || encoder->format == RESULT_SPREADSHEET;
}

static bool is_document(const Encoder *encoder)
{
    return encoder->format == RESULT_JSON || encoder->format == RESULT_BATCH;
}

const char *encoder_media_type(const Encoder *encoder)
{
    return is_csv(encoder)        ? "text/csv; charset=utf-8"
           : is_document(encoder) ? "application/json"
                                  : "application/x-ndjson";
}

static void keep_notice(Encoder *encoder, Str fields)
{
    if (encoder->notices == NULL)
        encoder->notices = http_buffer(encoder->scope);
    if (encoder->notices->len - encoder->notices_bytes > NOTICES_BYTES_MAX)
        return;
    failure_put_notice(encoder->notices, fields);
    strbuf_append_char(encoder->notices, ',');
}

/* Those of the completed result. Later ones belong to the next result. */
static void put_notices(Encoder *encoder)
{
    StrBuf *notices = encoder->notices;
    size_t bytes = encoder->notices_bytes;

    if (bytes == 0)
        return;
    strbuf_printf(encoder->out, ",\"notices\":[%.*s]", (int)bytes - 1, notices->ptr);
    notices->len -= bytes;
    memmove(notices->ptr, notices->ptr + bytes, notices->len);
    encoder->notices_bytes = 0;
}

static void put_summary(Encoder *encoder)
{
    strbuf_printf(encoder->out, "\"command\":\"%s\",\"row_count\":%lld",
                  encoder->command ? encoder->command : "", (long long)encoder->affected);
    if (encoder->cursor)
        strbuf_printf(encoder->out, ",\"next\":\"%s\"", encoder->cursor);
    else if (encoder->page_rows)
        strbuf_append_c(encoder->out, ",\"next\":null");
    put_notices(encoder);
    strbuf_append_char(encoder->out, '}');
}

static void put_column(Encoder *encoder, Str name, const TypeInfo *type)
{
    bool is_array = type && type_is_array(type);
    const TypeInfo *base = is_array ? type_info(type->element) : type;

    if (is_csv(encoder)) {
        value_put_csv(encoder->out, NULL, name, encoder->format == RESULT_SPREADSHEET);
        return;
    }
    strbuf_append_c(encoder->out, "{\"name\":");
    json_append_string(encoder->out, name);
    strbuf_append_c(encoder->out, ",\"type\":\"");
    strbuf_append_c(encoder->out, !base                    ? "unknown"
                                  : type_is_row(base->oid) ? "record"
                                  : base->category == 'E'  ? "enum"
                                                           : base->name);
    strbuf_append_c(encoder->out, is_array ? "[]\"}" : "\"}");
}

/* JSON parsers keep one member of each name, so a repeated name gets a suffix: id, id_2. */
static Str *distinct_names(Scope *scope, WireReader reader, uint32_t count)
{
    Str *names = scope_new_array(scope, Str, count + 1);
    StrMap *first = strmap_new(scope);
    uint32_t *repeats = scope_new_array(scope, uint32_t, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        names[i] = str_copy(scope, wire_read_string(&reader));
        wire_read_bytes(&reader, COLUMN_BYTES);
        if (!strmap_get(first, names[i]))
            strmap_put(first, names[i], &repeats[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        Str name = names[i];
        uint32_t *taken = strmap_get(first, name);

        if (taken == &repeats[i])
            continue;
        while (strmap_get(first, names[i]))
            names[i] =
                str_from(scope_printf(scope, "%.*s_%u", (int)name.len, name.ptr, ++*taken + 1));
    }
    return names;
}

/* An empty description stands for a statement that returns no rows. */
static void begin_result(Encoder *encoder, Str description)
{
    WireReader reader = {.rest = description};
    StrBuf *out = encoder->out;

    if (encoder->format == RESULT_BATCH && encoder->results_count) {
        strbuf_append_c(out, "],");
        put_summary(encoder);
        strbuf_append_char(out, ',');
    } else if (encoder->format == RESULT_BATCH) {
        strbuf_append_c(out, "{\"results\":[");
    }
    encoder->in_result = true;
    encoder->command = NULL;
    encoder->rows_count = encoder->affected = 0;
    encoder->columns_count =
        description.len ? (uint16_t)wire_read_int16(&reader) - encoder->key_count : 0;
    encoder->types = scope_new_array(encoder->scope, const TypeInfo *, encoder->columns_count + 1);
    if (encoder->has_objects && !is_csv(encoder))
        encoder->names = distinct_names(encoder->scope, reader, encoder->columns_count);
    if (!is_csv(encoder))
        strbuf_append_c(out, encoder->format == RESULT_MESSAGES
                                 ? "{\"type\":\"columns\",\"columns\":["
                                 : "{\"columns\":[");
    for (uint32_t i = 0; i < encoder->columns_count; i++) {
        Str name = wire_read_string(&reader);
        WireReader column = {.rest = wire_read_bytes(&reader, COLUMN_BYTES)};

        wire_read_int32(&column); /* the table */
        wire_read_int16(&column); /* and its column */
        encoder->types[i] = type_info((Oid)wire_read_int32(&column));
        if (i)
            strbuf_append_char(out, ',');
        put_column(encoder, encoder->names ? encoder->names[i] : name, encoder->types[i]);
    }
    strbuf_append_c(out, is_csv(encoder) ? "\r\n" : is_document(encoder) ? "],\"rows\":[" : "]}\n");
}

void encoder_flush(Encoder *encoder)
{
    if (encoder->message_bytes)
        strbuf_append_c(encoder->out, "]}\n");
    encoder->message_bytes = 0;
}

static const char *row_opening(const Encoder *encoder)
{
    if (encoder->format == RESULT_MESSAGES)
        return encoder->message_bytes ? ",[" : "{\"type\":\"rows\",\"rows\":[[";
    if (is_csv(encoder))
        return "";
    if (is_document(encoder) && encoder->rows_count > 1)
        return encoder->has_objects ? ",{" : ",[";
    return encoder->has_objects ? "{" : "[";
}

static const char *row_closing(const Encoder *encoder)
{
    if (is_csv(encoder))
        return "\r\n";
    if (encoder->format == RESULT_JSON_LINES)
        return encoder->has_objects ? "}\n" : "]\n";
    return encoder->has_objects ? "}" : "]";
}

static void put_row(Encoder *encoder, Str row)
{
    WireReader reader = {.rest = row};
    StrBuf *out = encoder->out;

    if (!encoder->in_result) /* rows without columns have no description */
        begin_result(encoder, STR(""));
    if (++encoder->rows_count > encoder->rows_max && encoder->rows_max)
        return;
    strbuf_append_c(out, row_opening(encoder));
    wire_read_int16(&reader);
    for (uint32_t i = 0; i < encoder->columns_count; i++) {
        int32_t length = wire_read_int32(&reader);
        Str text = length < 0 ? (Str){0} : wire_read_bytes(&reader, (size_t)length);

        if (i)
            strbuf_append_char(out, ',');
        if (encoder->has_objects && !is_csv(encoder)) {
            json_append_string(out, encoder->names[i]);
            strbuf_append_char(out, ':');
        }
        if (is_csv(encoder))
            value_put_csv(out, encoder->types[i], text, encoder->format == RESULT_SPREADSHEET);
        else
            value_put_json(out, encoder->keeps_text ? NULL : encoder->types[i], text);
    }
    strbuf_append_c(out, row_closing(encoder));
    if (encoder->rows_count == encoder->page_rows)
        encoder->cursor =
            encoder->key_count ? http_hex(encoder->scope, reader.rest) : encoder->keyless_cursor;
    if (encoder->format == RESULT_MESSAGES && (encoder->message_bytes += row.len) > MESSAGE_BYTES)
        encoder_flush(encoder);
}

/* "INSERT 0 3" is the command INSERT and 3 rows. */
static void complete_result(Encoder *encoder, const char *tag)
{
    const char *last_word = strrchr(tag, ' ');

    if (!encoder->in_result)
        begin_result(encoder, STR(""));
    encoder->in_result = false;
    encoder->results_count++;
    encoder->notices_bytes = encoder->notices ? encoder->notices->len : 0;
    encoder->command =
        str_to_c(encoder->scope, str_trim(str_make(tag, strcspn(tag, "0123456789"))));
    if (!last_word || !http_parse_count(str_from(last_word + 1), &encoder->affected))
        encoder->affected = encoder->rows_count;
}

static void put_notification(StrBuf *out, Str payload)
{
    WireReader reader = {.rest = payload};

    strbuf_printf(out,
                  "{\"type\":\"notification\",\"pid\":%d,\"channel\":", wire_read_int32(&reader));
    json_append_string(out, wire_read_string(&reader));
    strbuf_append_c(out, ",\"payload\":");
    json_append_string(out, wire_read_string(&reader));
    strbuf_append_c(out, "}\n");
}

void encoder_put(Encoder *encoder, char type, Str payload)
{
    switch (type) {
    case 'T': begin_result(encoder, payload); break;
    case 'D': put_row(encoder, payload); break;
    case 'C': complete_result(encoder, payload.ptr); break;
    case 'I': complete_result(encoder, ""); break;
    case 'N': keep_notice(encoder, payload); break;
    case 'A': put_notification(encoder->out, payload); break;
    default: break;
    }
}

void encoder_finish(Encoder *encoder, const Failure *failure)
{
    StrBuf *out = encoder->out;

    if (is_csv(encoder))
        return;
    encoder_flush(encoder);
    if (!failure && encoder->notices) /* the commit may have sent some */
        encoder->notices_bytes = encoder->notices->len;
    if (encoder->format == RESULT_MESSAGES)
        strbuf_append_c(out, failure ? "{\"type\":\"error\"," : "{\"type\":\"complete\",");
    else
        strbuf_append_c(out, is_document(encoder) ? "]," : "{");
    if (!failure || encoder->format == RESULT_BATCH)
        put_summary(encoder);
    if (encoder->format == RESULT_BATCH)
        strbuf_append_c(out, failure ? "]," : "]}");
    if (failure)
        strbuf_printf(out, "\"error\":%s}", failure->json);
    strbuf_append_char(out, '\n');
}
