// SPDX-License-Identifier: Apache-2.0
//
// The syntax of AWS's credentials and config files: [sections] of NAME = VALUE lines. A line that
// is indented deeper than the setting before it belongs to that setting. See aws_int.h.
#include "os/aws/aws_int.h"

static Str take_line(Str *rest)
{
    const char *end = memchr(rest->ptr, '\n', rest->len);
    Str line = str_make(rest->ptr, end ? (size_t)(end - rest->ptr) : rest->len);
    size_t taken = line.len + (end != NULL);

    *rest = str_make(rest->ptr + taken, rest->len - taken);
    return line;
}

typedef struct Search {
    const char *kind; /* the word before the section's name; NULL: there is none */
    const char *section;
    const char *parent; /* the setting below which the wanted one is nested; NULL: none */
    const char *name;
} Search;

/* The config file writes [profile NAME], which is optional for the default profile. */
static bool is_wanted_section(Str line, const Search *search)
{
    const char *end = memchr(line.ptr, ']', line.len);
    Str word = str_from(search->kind);

    if (!end)
        return false;
    Str name = str_trim(str_make(line.ptr + 1, (size_t)(end - line.ptr) - 1));
    if (word.len && name.len > word.len && memcmp(name.ptr, word.ptr, word.len) == 0 &&
        (name.ptr[word.len] == ' ' || name.ptr[word.len] == '\t'))
        return str_is(str_trim(str_make(name.ptr + word.len, name.len - word.len)),
                      search->section);
    return str_is(name, search->section) &&
           (!word.len || (str_is(word, "profile") && str_is(name, "default")));
}

static const char *find(Scope *scope, Str file, const Search *search)
{
    Str found = {0};
    bool is_inside = false, is_below_parent = false;
    size_t setting_indent = SIZE_MAX;

    if (file.len >= 3 && memcmp(file.ptr, "\xEF\xBB\xBF", 3) == 0) /* byte order mark */
        file = str_make(file.ptr + 3, file.len - 3);
    while (file.len) {
        Str whole = take_line(&file), line = str_trim(whole);
        size_t indent = (size_t)(line.ptr - whole.ptr);
        bool is_nested = indent > setting_indent;

        if (line.len == 0 || line.ptr[0] == '#' || line.ptr[0] == ';')
            continue;
        if (line.ptr[0] == '[' && !is_nested) {
            is_inside = is_wanted_section(line, search);
            setting_indent = SIZE_MAX;
            continue;
        }
        const char *equals = memchr(line.ptr, '=', line.len);
        size_t length = equals ? (size_t)(equals - line.ptr) : 0;
        Str name = str_trim(str_make(line.ptr, length));
        if (!is_nested) {
            setting_indent = indent;
            is_below_parent = search->parent && str_equal_nocase(name, str_from(search->parent));
        }
        if (is_inside && length && (is_nested ? is_below_parent : !search->parent) &&
            str_equal_nocase(name, str_from(search->name)))
            found = str_trim(str_make(equals + 1, line.len - length - 1));
    }
    return found.len ? str_to_c(scope, found) : NULL;
}

const char *aws_profile_find(Scope *scope, Str file, bool is_config, const char *profile,
                             const char *name)
{
    return find(scope, file, &(Search){is_config ? "profile" : NULL, profile, NULL, name});
}

const char *aws_profile_find_endpoint(Scope *scope, Str config, const char *services,
                                      const char *service)
{
    return find(scope, config, &(Search){"services", services, service, "endpoint_url"});
}
