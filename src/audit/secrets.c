// SPDX-License-Identifier: Apache-2.0
//
// Follows the nesting, lists and clauses of a statement token by token. The parser's tree would not
// do: it lacks statements with syntax errors, and has routine bodies only as strings. See
// secrets.h.
#include "audit/secrets.h"

#define ALL_ITEMS UINT64_MAX

static bool has_word_at(const char *at, const char *end, Str word)
{
    if ((size_t)(end - at) < word.len)
        return false;
    for (size_t i = 1; i < word.len; i++) {
        if ((at[i] | 0x20) != word.ptr[i])
            return false;
    }
    return true;
}

/* Where the first such word begins, also inside a longer one; NULL if there is none. */
static const char *find_word(Str text)
{
    static const Str words[128][3] = {
        [':'] = {{"://", 3}},
        ['a'] = {{"apikey", 6}},
        ['c'] = {{"crypt", 5}, {"credential", 10}, {"connection", 10}},
        ['h'] = {{"hmac", 4}},
        ['i'] = {{"identified", 10}}, /* a password in the syntax of MySQL and Oracle */
        ['p'] = {{"passw", 5}, {"passphrase", 10}, {"pwd", 3}},
        ['s'] = {{"secret", 6}},
        ['t'] = {{"token", 5}},
    };
    const char *end = text.ptr + text.len;

    for (const char *at = text.ptr; at + 2 < end; at++) {
        const Str *word = words[(*at | 0x20) & 0x7f];
        if (word->len == 0) {
            if (*at == '_' && has_word_at(at, end, STR("_key")))
                return at;
            continue;
        }
        for (uint32_t i = 0; i < ARRAY_COUNT(words[0]) && word[i].len; i++) {
            if ((at[1] | 0x20) == word[i].ptr[1] && has_word_at(at, end, word[i]))
                return at;
        }
    }
    return NULL;
}

bool secret_is_suggested(Str text)
{
    return find_word(text) != NULL;
}

static bool is_word(Str token, const char *word)
{
    return str_equal_nocase(token, str_from(word));
}

/* `words` are separated by single spaces. */
static bool is_among(Str token, const char *words)
{
    for (size_t length; *words; words += length + (words[length] == ' ')) {
        length = strcspn(words, " ");
        if (str_equal_nocase(token, str_make(words, length)))
            return true;
    }
    return false;
}

static bool has_any(Str text, const char *characters)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] && strchr(characters, text.ptr[i]))
            return true;
    }
    return false;
}

static bool begins_with(Str text, char c)
{
    return text.len > 0 && text.ptr[0] == c;
}

/* The last bit stands for all later items. */
static uint64_t item_bit(uint32_t item)
{
    return UINT64_C(1) << MIN(item, 63);
}

static SecretLevel *current(SecretFinder *self)
{
    return &self->level;
}

static bool is_in_secret(SecretFinder *self)
{
    const SecretLevel *level = current(self);
    bool is_assigned = level->phase == WRITE_SELECT_LIST || level->phase == WRITE_ASSIGNMENTS;
    uint64_t items = level->secret_items | (is_assigned ? level->secret_columns : 0);

    return self->depth >= SECRET_LEVELS_MAX || level->state == SECRET_NAMED ||
           level->state == SECRET_VALUE || (items & item_bit(level->item));
}

static void open_level(SecretFinder *self, bool is_case)
{
    const SecretLevel *outer = current(self);
    bool is_row = outer->phase == WRITE_ROWS;
    SecretLevel inner = {
        .secret_items = is_in_secret(self) ? ALL_ITEMS
                        : is_row           ? outer->secret_columns
                                           : 0,
        .is_case = is_case,
        .has_pairs = is_row || is_among(self->previous, "set_config format concat hstore jsonb_set "
                                                        "json_build_object jsonb_build_object")};

    if (++self->depth >= SECRET_LEVELS_MAX)
        return;
    strbuf_append(&self->outer, outer, sizeof *outer);
    self->level = inner;
}

static void close_level(SecretFinder *self)
{
    const SecretLevel closed = self->level, *inner = &closed;

    if (self->depth == 0 || self->depth-- >= SECRET_LEVELS_MAX)
        return;
    SecretLevel *outer = current(self);
    self->outer.len -= sizeof *outer;
    memcpy(outer, self->outer.ptr + self->outer.len, sizeof *outer);
    if (inner->is_query || inner->is_case || inner->named_items == 0)
        return;
    if (outer->phase == WRITE_TARGET)
        outer->secret_columns |= inner->named_items;
    else if (outer->state == SECRET_NONE)
        outer->state = SECRET_OPERAND;
}

static void follow_write(SecretLevel *level, Str word, Str previous)
{
    if (is_among(word, "insert update") && !is_among(previous, "for key do on")) {
        level->phase = WRITE_TARGET;
        level->secret_columns = 0;
    } else if (level->phase == WRITE_TARGET && is_among(word, "values select set")) {
        level->phase = is_word(word, "values")   ? WRITE_ROWS
                       : is_word(word, "select") ? WRITE_SELECT_LIST
                                                 : WRITE_ASSIGNMENTS;
        level->item = 0;
    } else if (is_word(word, "select") && level->phase == WRITE_SELECT_LIST) { /* of a UNION */
        level->item = 0;
    } else if (is_among(word, "; from where on returning")) {
        level->phase = WRITE_NONE;
    }
}

static void take_name(SecretFinder *self, Str rest)
{
    SecretLevel *level = current(self);
    bool is_setting = is_among(self->previous, "set local session");

    if (is_word(self->previous, "as") || (begins_with(rest, '.') && !is_setting))
        return; /* an alias, or a qualifier that may be one */
    if (level->phase == WRITE_TARGET) {
        if (is_among(self->previous, "into update only ."))
            level->secret_columns = ALL_ITEMS;
        return;
    }
    level->named_items |= item_bit(level->item);
    if (level->state != SECRET_VALUE)
        level->state = SECRET_NAMED;
}

static bool ends_expression(Str token, Str previous)
{
    if (is_word(previous, "distinct")) /* IS DISTINCT FROM */
        return false;
    return is_among(token,
                    ", ; and as begin declare delete do else elsif except execute from group "
                    "having insert intersect into join limit loop merge on or order perform "
                    "raise return returning select set then union update using values when where");
}

/* Or an assignment. Each character of an operator is a token. */
static bool is_comparison(Str token, Str rest)
{
    return is_among(token, "= ~ like ilike in") || (str_is(token, "<") && begins_with(rest, '>'));
}

void secret_finder_pass(SecretFinder *self, Str token, Str rest)
{
    SecretLevel *level = current(self);

    if (is_among(token, "( [") || (is_word(token, "case") && !is_word(self->previous, "end"))) {
        open_level(self, token.len > 1);
    } else if (is_among(token, ") ]") || (level->is_case && is_word(token, "end"))) {
        close_level(self);
    } else if (ends_expression(token, self->previous)) {
        level->state = SECRET_NONE;
        level->item += str_is(token, ",");
        level->is_query |= is_word(token, "select");
        follow_write(level, token, self->previous);
    } else if (secret_is_suggested(token)) {
        take_name(self, rest);
    } else if (is_comparison(token, rest) && level->state != SECRET_NONE) {
        level->state = SECRET_VALUE;
    } else if (is_among(token, "+ - * / % ^ |") && level->state == SECRET_NAMED) {
        level->state = SECRET_OPERAND;
    }
    self->previous = token;
}

/* Such as a connection string, a JSON document, SQL with a password, or a URL with a user or query.
 */
static bool holds_secret(Str text)
{
    const char *word = find_word(text);
    Str after = str_make(word + 1, (size_t)(text.ptr + text.len - word) - 1);

    if (*word == ':')
        return has_any(after, "@?") || (find_word(after) && has_any(after, "=:'\"$"));
    return has_any(after, "=:'\"$");
}

/* 'x' = password */
static bool is_compared_with_name(Str rest)
{
    size_t length = 0;

    if (!begins_with(rest, '='))
        return false;
    rest = str_trim(str_make(rest.ptr + 1, MIN(rest.len - 1, 256)));
    while (length < rest.len && !strchr(" \t\r\n,;)'-/", rest.ptr[length]))
        length++;
    return secret_is_suggested(str_make(rest.ptr, length));
}

bool secret_finder_take_string(SecretFinder *self, Str contents, Str rest)
{
    SecretLevel *level = current(self);
    bool is_secret = is_in_secret(self) || is_compared_with_name(rest);
    bool is_alone = is_among(self->previous, "( ,") && begins_with(rest, ',');

    self->previous = STR("'");
    if (is_secret)
        level->state = SECRET_VALUE;
    if (is_secret || !secret_is_suggested(contents))
        return is_secret;
    is_secret = holds_secret(contents);
    if (level->has_pairs && is_alone) /* a key and its value, or a format and its arguments */
        level->secret_items |=
            has_any(contents, "%") ? ~(item_bit(level->item) - 1) : item_bit(level->item + 1);
    else if (is_secret || contents.ptr[contents.len - 1] == ' ') /* the value may be appended */
        level->state = SECRET_VALUE;
    else if (begins_with(rest, '=')) /* j ->> 'password' = 'x' */
        level->state = SECRET_OPERAND;
    return is_secret;
}

void secret_finder_free(SecretFinder *self)
{
    strbuf_free(&self->outer);
}
