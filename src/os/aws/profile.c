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

/* The config file writes [profile NAME], which is optional for the default profile. */
static bool is_section_of(Str line, bool is_config, const char *profile)
{
    const char *end = memchr(line.ptr, ']', line.len);
    Str word = STR("profile");

    if (!end)
        return false;
    Str name = str_trim(str_make(line.ptr + 1, (size_t)(end - line.ptr) - 1));
    if (is_config && name.len > word.len && memcmp(name.ptr, word.ptr, word.len) == 0 &&
        (name.ptr[word.len] == ' ' || name.ptr[word.len] == '\t'))
        return str_is(str_trim(str_make(name.ptr + word.len, name.len - word.len)), profile);
    return str_is(name, profile) && (!is_config || str_is(name, "default"));
}

const char *aws_profile_find(Scope *scope, Str file, bool is_config, const char *profile,
                             const char *name)
{
    Str found = {0};
    bool is_inside = false;
    size_t setting_indent = SIZE_MAX;

    if (file.len >= 3 && memcmp(file.ptr, "\xEF\xBB\xBF", 3) == 0) /* byte order mark */
        file = str_make(file.ptr + 3, file.len - 3);
    while (file.len) {
        Str whole = take_line(&file), line = str_trim(whole);
        size_t indent = (size_t)(line.ptr - whole.ptr);

        if (line.len == 0 || line.ptr[0] == '#' || line.ptr[0] == ';' || indent > setting_indent)
            continue;
        if (line.ptr[0] == '[') {
            is_inside = is_section_of(line, is_config, profile);
            setting_indent = SIZE_MAX;
            continue;
        }
        const char *equals = memchr(line.ptr, '=', line.len);
        size_t length = equals ? (size_t)(equals - line.ptr) : 0;
        setting_indent = indent;
        if (is_inside && length &&
            str_equal_nocase(str_trim(str_make(line.ptr, length)), str_from(name)))
            found = str_trim(str_make(equals + 1, line.len - length - 1));
    }
    return found.len ? str_to_c(scope, found) : NULL;
}
