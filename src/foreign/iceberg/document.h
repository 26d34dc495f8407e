// SPDX-License-Identifier: Apache-2.0
//
// Access to a JSON document of a known structure. The first thing that is missing or of the wrong
// kind raises E_DATA_CORRUPTED, and every call still returns an empty value, so that a reader
// checks `status` once. One thread at a time.
#ifndef DBASPOT_FOREIGN_ICEBERG_DOCUMENT_H
#define DBASPOT_FOREIGN_ICEBERG_DOCUMENT_H

#include "base/array.h"
#include "types/json.h"

typedef struct Document {
    Ctx *ctx;
    Scope *scope;
    const char *title; /* for errors */
    JsonValue root;
    Status status;
} Document;

typedef ARRAY(JsonValue) JsonItems;

/* Values point into `text`. */
Status document_open(Ctx *ctx, Scope *scope, const char *title, Str text, Document *out);
void document_refuse(Document *self, const char *problem);
/* JSON's null if there is no such member. */
JsonValue document_member(Document *self, JsonValue object, const char *name);
bool document_has(Document *self, JsonValue object, const char *name);

/* These take a member of `object`, or without a name the value itself. A text is terminated. */
Str document_text(Document *self, JsonValue object, const char *name);
int64_t document_number(Document *self, JsonValue object, const char *name);
JsonItems document_items(Document *self, JsonValue object, const char *name);

#endif
