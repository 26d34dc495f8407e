// SPDX-License-Identifier: Apache-2.0
//
// The adapter to libldap. Its few functions and constants are declared here, so that building needs
// no header of it. A user's name is escaped wherever it becomes part of a name or a filter. See
// ldap.h.
#include "os/ldap/ldap.h"

#include "os/host.h"
#include "os/thread.h"

#include <stdlib.h>
#include <sys/time.h>

enum {
    OPTION_REFERRALS = 0x0008,
    OPTION_PROTOCOL_VERSION = 0x0011,
    OPTION_TIMEOUT = 0x5002,
    OPTION_NETWORK_TIMEOUT = 0x5005,
    SCOPE_SUBTREE = 2,
};

#define USER_PLACEHOLDER "$username"

static struct {
    int (*initialize)(void **link, const char *urls);
    int (*set_option)(void *link, int option, const void *value);
    int (*start_tls_s)(void *link, void *server_controls, void *client_controls);
    int (*simple_bind_s)(void *link, const char *name, const char *password);
    int (*search_s)(void *link, const char *base, int scope, const char *filter,
                    const char **attributes, int names_only, void **result);
    int (*count_entries)(void *link, void *result);
    void *(*first_entry)(void *link, void *result);
    char *(*get_dn)(void *link, void *entry);
    void (*memfree)(void *memory);
    int (*msgfree)(void *result);
    int (*unbind_s)(void *link);
    const char *(*err2string)(int code);
    bool is_loaded;
} library;

static void load_library(void)
{
    static const char *const names[] = {"libldap.so.2", "libldap-2.5.so.0", "libldap_r-2.4.so.2"};

    for (size_t i = 0; !library.is_loaded && i < ARRAY_COUNT(names); i++) {
#define LOAD(name) host_load_function(names[i], "ldap_" #name, &library.name)
        library.is_loaded = LOAD(initialize) && LOAD(set_option) && LOAD(start_tls_s) &&
                            LOAD(simple_bind_s) && LOAD(search_s) && LOAD(count_entries) &&
                            LOAD(first_entry) && LOAD(get_dn) && LOAD(memfree) && LOAD(msgfree) &&
                            LOAD(unbind_s) && LOAD(err2string);
#undef LOAD
    }
    /* The library's first call initializes it, and must not race with another. */
    if (library.is_loaded)
        library.set_option(NULL, OPTION_PROTOCOL_VERSION, &(int){3});
}

// --- options ------------------------------------------------------------------------------------

bool ldap_options_set(Scope *scope, LdapOptions *options, Str option)
{
    const struct {
        const char *name, **value;
    } known[] = {{"ldapserver=", &options->server},
                 {"ldapport=", &options->port},
                 {"ldapscheme=", &options->scheme},
                 {"ldaptls=", &options->tls},
                 {"ldapprefix=", &options->prefix},
                 {"ldapsuffix=", &options->suffix},
                 {"ldapbasedn=", &options->base_dn},
                 {"ldapbinddn=", &options->bind_dn},
                 {"ldapbindpasswd=", &options->bind_password},
                 {"ldapsearchattribute=", &options->search_attribute},
                 {"ldapsearchfilter=", &options->search_filter}};

    for (size_t i = 0; i < ARRAY_COUNT(known); i++) {
        size_t length = strlen(known[i].name);

        if (option.len >= length && memcmp(option.ptr, known[i].name, length) == 0) {
            *known[i].value = scope_strndup(scope, option.ptr + length, option.len - length);
            return true;
        }
    }
    return false;
}

static bool is_one_of(const char *value, const char *first, const char *second)
{
    return value == NULL || strcmp(value, first) == 0 || strcmp(value, second) == 0;
}

static bool is_port(const char *text)
{
    char *end;
    long number = strtol(text, &end, 10);

    return *end == '\0' && number >= 1 && number <= UINT16_MAX;
}

const char *ldap_options_fault(const LdapOptions *options)
{
    bool binds = options->prefix || options->suffix;

    if (options->server == NULL || options->server[strspn(options->server, " ")] == '\0')
        return "LDAP authentication needs ldapserver";
    if (options->port && !is_port(options->port))
        return "ldapport must be a port number";
    if (!is_one_of(options->scheme, "ldap", "ldaps"))
        return "ldapscheme must be ldap or ldaps";
    if (!is_one_of(options->tls, "0", "1"))
        return "ldaptls must be 0 or 1";
    if (binds && (options->base_dn || options->bind_dn || options->bind_password ||
                  options->search_attribute || options->search_filter))
        return "ldapprefix and ldapsuffix cannot be combined with the options of a search";
    if (!binds && options->base_dn == NULL)
        return "LDAP authentication needs ldapbasedn, ldapprefix or ldapsuffix";
    if (options->search_attribute && options->search_filter)
        return "ldapsearchattribute cannot be combined with ldapsearchfilter";
    return NULL;
}

// --- checking -----------------------------------------------------------------------------------

typedef struct Check {
    Ctx *ctx;
    Scope *scope;
    const LdapOptions *options;
    void *link;
    StrBuf text;
} Check;

static Status check_code(const Check *self, int code, const char *step)
{
    if (code == 0)
        return OK;
    return error_raise(self->ctx, E_INVALID_PASSWORD, "LDAP %s failed: %s", step,
                       library.err2string(code));
}

/* Names (RFC 4514) and filters (RFC 4515) both accept any byte as a backslash and two digits. */
static void append_escaped(StrBuf *out, Str user, const char *special)
{
    for (size_t i = 0; i < user.len; i++) {
        if (strchr(special, user.ptr[i]))
            strbuf_printf(out, "\\%02x", (unsigned)(uint8_t)user.ptr[i]);
        else
            strbuf_append_char(out, user.ptr[i]);
    }
}

static void close_link(void *link)
{
    library.unbind_s(link);
}

/* The library tries the servers in their order. */
static Status open_link(Check *self)
{
    Status st = OK;
    const LdapOptions *options = self->options;
    const struct timeval timeout = {.tv_sec = LDAP_TIMEOUT_SECONDS};

    strbuf_clear(&self->text);
    for (const char *at = options->server; *(at += strspn(at, " ")); at += strcspn(at, " "))
        strbuf_printf(&self->text, "%s://%.*s%s%s ", options->scheme ? options->scheme : "ldap",
                      (int)strcspn(at, " "), at, options->port ? ":" : "",
                      options->port ? options->port : "");
    TRY(check_code(self, library.initialize(&self->link, strbuf_c(&self->text)), "setup"));
    scope_defer(self->scope, close_link, self->link);
    /* A referral would send the password to a server that the rule does not name. */
    TRY(check_code(self, library.set_option(self->link, OPTION_REFERRALS, NULL), "setup"));
    TRY(check_code(self, library.set_option(self->link, OPTION_TIMEOUT, &timeout), "setup"));
    TRY(check_code(self, library.set_option(self->link, OPTION_NETWORK_TIMEOUT, &timeout),
                   "setup"));
    if (str_is(STR("1"), options->tls))
        TRY(check_code(self, library.start_tls_s(self->link, NULL, NULL), "StartTLS"));
done:
    return st;
}

static const char *filter_for(Check *self, Str user)
{
    const LdapOptions *options = self->options;
    const char *attribute = options->search_attribute ? options->search_attribute : "uid";
    const char *rest = options->search_filter
                           ? options->search_filter
                           : scope_printf(self->scope, "(%s=" USER_PLACEHOLDER ")", attribute);

    strbuf_clear(&self->text);
    for (const char *at; (at = strstr(rest, USER_PLACEHOLDER));) {
        strbuf_append(&self->text, rest, (size_t)(at - rest));
        append_escaped(&self->text, user, "*()\\");
        rest = at + strlen(USER_PLACEHOLDER);
    }
    strbuf_append_c(&self->text, rest);
    return strbuf_c(&self->text);
}

/* Leaves the name of the user's only entry in self->text. */
static Status search_user(Check *self, Str user)
{
    Status st = OK;
    const LdapOptions *options = self->options;
    const char *no_attributes[] = {"1.1", NULL};
    void *result = NULL;
    char *name = NULL;

    TRY(check_code(self,
                   library.simple_bind_s(self->link, options->bind_dn, options->bind_password),
                   "bind for the search"));
    TRY(check_code(self,
                   library.search_s(self->link, options->base_dn, SCOPE_SUBTREE,
                                    filter_for(self, user), no_attributes, 0, &result),
                   "search"));
    int count = library.count_entries(self->link, result);

    if (count == 1)
        name = library.get_dn(self->link, library.first_entry(self->link, result));
    if (name == NULL || *name == '\0')
        FAIL(self->ctx, E_INVALID_PASSWORD, "LDAP search found %d entries for the user", count);
    strbuf_clear(&self->text);
    strbuf_append_c(&self->text, name);
done:
    library.memfree(name);
    library.msgfree(result);
    return st;
}

Status ldap_check_password(Ctx *ctx, const LdapOptions *options, Str user, Str password)
{
    static Once once = ONCE_INIT;
    Status st = OK;
    Check self = {.ctx = ctx, .scope = scope_open(NULL, "LDAP"), .options = options};

    ASSERT(ldap_options_fault(options) == NULL);
    once_run(&once, load_library);
    if (!library.is_loaded)
        FAIL(ctx, E_INVALID_PASSWORD, "LDAP authentication needs libldap, which is missing");
    if (password.len == 0) /* servers take that for an anonymous bind, which succeeds */
        FAIL(ctx, E_INVALID_PASSWORD, "the password is empty");
    TRY(open_link(&self));
    if (options->base_dn) {
        TRY(search_user(&self, user));
    } else {
        strbuf_clear(&self.text);
        strbuf_append_str(&self.text, str_from(options->prefix));
        append_escaped(&self.text, user, "\"#+,;<=>\\");
        strbuf_append_str(&self.text, str_from(options->suffix));
    }
    TRY(check_code(
        &self,
        library.simple_bind_s(self.link, strbuf_c(&self.text), str_to_c(self.scope, password)),
        "bind"));
done:
    strbuf_free(&self.text);
    scope_close(self.scope);
    return st;
}
