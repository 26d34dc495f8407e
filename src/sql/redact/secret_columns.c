// SPDX-License-Identifier: Apache-2.0
//
// An INSERT without a list of columns does not show which of its values are secrets, so its table
// is looked up. See secrets.h.
#include "catalog/routine/shape.h"
#include "sql/redact/secrets.h"

uint32_t secret_columns(const RedactOptions *options, const AstName *relation, uint32_t *out,
                        uint32_t max)
{
    const Object *object =
        options->find_relation ? options->find_relation(options->arg, relation) : NULL;
    uint32_t found = 0;

    if (!object || (object->kind != OBJECT_TABLE && object->kind != OBJECT_VIEW))
        return 0;
    RowShape shape = row_shape_of_relation(object);
    for (uint32_t i = 0; i < shape.count && found < max; i++) {
        if (secret_is_suggested(shape.columns[i].name))
            out[found++] = i;
    }
    return found;
}

static bool begins_with_sensitive_table(const RedactOptions *options, Scope *scope, Str text)
{
    Lexer lexer = {.text = text};
    AstName name = {0};

    do {
        Token part = lexer_next(&lexer);
        if (part.kind != TOKEN_WORD && part.kind != TOKEN_QUOTED)
            return false;
        name = (AstName){.schema = name.name, .name = token_name(scope, part)};
    } while (token_is(lexer_next(&lexer), "."));
    return secret_columns(options, &name, &(uint32_t){0}, 1) > 0;
}

/* It reads bytes rather than tokens, and so sees into routine bodies. Each look is bounded, since
   a comment that is not closed would be read again for every INTO in it. */
bool secret_columns_are_implied(const RedactOptions *options, Str text)
{
    const size_t look_bytes = 1024;
    Scope *scope = NULL;
    bool is_found = false;

    for (size_t at = 0; at + 4 < text.len && !is_found; at++) {
        if ((text.ptr[at] | 0x20) != 'i' ||
            !str_equal_nocase(str_make(text.ptr + at, 4), STR("into")))
            continue;
        scope = scope ? scope : scope_open(NULL, "targets");
        is_found = begins_with_sensitive_table(
            options, scope, str_make(text.ptr + at + 4, MIN(text.len - at - 4, look_bytes)));
        scope_reset(scope);
    }
    if (scope)
        scope_close(scope);
    return is_found;
}
