// SPDX-License-Identifier: Apache-2.0
//
// pg_hba.conf: lines of words; quoted words mean themselves, never a keyword. What is not supported
// is an error when the file is read, never a rule that quietly matches less. See hba.h.
#include "server/hba.h"

#include "base/array.h"
#include "os/ldap/ldap.h"

typedef struct Word {
    Str text;
    bool quoted;
    bool more; /* a comma follows: the next word is of the same field */
} Word;

typedef ARRAY(Word) WordList;

typedef enum HbaType { TYPE_LOCAL, TYPE_HOST, TYPE_HOSTSSL, TYPE_HOSTNOSSL } HbaType;

typedef struct Line {
    int number;
    Str address_text;
    HbaType type;
    WordList databases;
    WordList users;
    bool any_address;
    int family;
    uint8_t address[16];
    uint8_t mask[16];
    HbaRule rule;
} Line;

struct Hba {
    ARRAY(Line) lines;
};

typedef struct Reader {
    Ctx *ctx;
    Scope *scope;
    Str rest; /* of the text */
    int line; /* the number of the line at hand */
    int next_line;
} Reader;

static Status wrong(const Reader *r, const char *message, Str word)
{
    error_raise(r->ctx, E_CONFIG_FILE, message, (int)word.len, word.ptr);
    error_detail(r->ctx, "Line %d of the host-based authentication rules.", r->line);
    return E_CONFIG_FILE;
}

// --- words --------------------------------------------------------------------------------------

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* The next line without its comment; a backslash at its end joins the one after. */
static bool next_line(Reader *r, StrBuf *out)
{
    bool joined = true;

    strbuf_clear(out);
    if (r->rest.len == 0)
        return false;
    r->line = r->next_line;
    while (joined && r->rest.len) {
        const char *end = memchr(r->rest.ptr, '\n', r->rest.len);
        size_t length = end ? (size_t)(end - r->rest.ptr) : r->rest.len;
        joined = length > 0 && r->rest.ptr[length - 1] == '\\';
        strbuf_append(out, r->rest.ptr, length - joined);
        length += end != NULL;
        r->rest = (Str){r->rest.ptr + length, r->rest.len - length};
        r->next_line++;
    }
    return true;
}

static Status split(Reader *r, Str line, WordList *out)
{
    size_t i = 0;

    while (i < line.len) {
        Word word = {0};
        char *to = scope_alloc(r->scope, line.len - i + 1);
        bool inside = false;
        while (i < line.len && is_blank(line.ptr[i]))
            i++;
        if (i == line.len || line.ptr[i] == '#')
            break;
        word.text.ptr = to;
        for (; i < line.len &&
               (inside || (!is_blank(line.ptr[i]) && line.ptr[i] != ',' && line.ptr[i] != '#'));
             i++) {
            if (line.ptr[i] == '"') {
                inside = !inside;
                word.quoted = true;
            } else {
                to[word.text.len++] = line.ptr[i];
            }
        }
        if (inside)
            return wrong(r, "a quote is not closed after \"%.*s\"", word.text);
        while (i < line.len && is_blank(line.ptr[i]))
            i++;
        word.more = i < line.len && line.ptr[i] == ',';
        i += word.more;
        array_push(r->scope, out, word);
    }
    return OK;
}

/* The words of one field. */
static Status take_field(Reader *r, const WordList *words, uint32_t *at, const char *missing,
                         WordList *out)
{
    bool more = true;

    while (more) {
        if (*at >= words->count)
            return wrong(r, missing, STR(""));
        const Word *word = &words->data[(*at)++];
        if (!word->quoted && word->text.len && word->text.ptr[0] == '@')
            return wrong(r, "lists in other files (\"%.*s\") are not supported", word->text);
        array_push(r->scope, out, *word);
        more = word->more;
    }
    return OK;
}

// --- addresses ----------------------------------------------------------------------------------

static bool read_address(Str text, int *family, uint8_t out[16])
{
    char host[64];

    if (text.len == 0 || text.len >= sizeof host)
        return false;
    memcpy(host, text.ptr, text.len);
    host[text.len] = '\0';
    memset(out, 0, 16);
    *family = AF_INET;
    if (uv_inet_pton(AF_INET, host, out) == 0)
        return true;
    *family = AF_INET6;
    return uv_inet_pton(AF_INET6, host, out) == 0;
}

static bool read_prefix(Str text, int family, uint8_t mask[16])
{
    uint32_t bits = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9' || i > 2)
            return false;
        bits = bits * 10 + (uint32_t)(text.ptr[i] - '0');
    }
    if (text.len == 0 || bits > (family == AF_INET ? 32u : 128u))
        return false;
    memset(mask, 0, 16);
    for (uint32_t i = 0; i < bits; i++)
        mask[i / 8] |= (uint8_t)(0x80 >> i % 8);
    return true;
}

/* "all", "10.0.0.0/8", "::1/128", or an address and a mask in two fields. */
static Status read_host(Reader *r, const WordList *words, uint32_t *at, Line *line)
{
    int mask_family;

    if (*at >= words->count)
        return wrong(r, "end-of-line before IP address specification%.*s", STR(""));
    const Word *word = &words->data[(*at)++];
    line->address_text = word->text;
    if (!word->quoted && str_is(word->text, "all")) {
        line->any_address = true;
        return OK;
    }
    const char *slash = memchr(word->text.ptr, '/', word->text.len);
    Str address = {word->text.ptr, slash ? (size_t)(slash - word->text.ptr) : word->text.len};
    if (!read_address(address, &line->family, line->address))
        return wrong(r,
                     "invalid IP address \"%.*s\": host names, samehost and samenet are not "
                     "supported",
                     word->text);
    if (slash) {
        Str prefix = {slash + 1, word->text.len - address.len - 1};
        if (!read_prefix(prefix, line->family, line->mask))
            return wrong(r, "invalid CIDR mask in address \"%.*s\"", word->text);
        return OK;
    }
    if (*at >= words->count || !read_address(words->data[*at].text, &mask_family, line->mask))
        return wrong(r, "end-of-line before netmask specification of \"%.*s\"", word->text);
    line->address_text =
        str_from(scope_printf(r->scope, "%.*s/%.*s", (int)word->text.len, word->text.ptr,
                              (int)words->data[*at].text.len, words->data[*at].text.ptr));
    (*at)++;
    if (mask_family != line->family)
        return wrong(r, "IP address \"%.*s\" and mask do not match", word->text);
    return OK;
}

// --- lines --------------------------------------------------------------------------------------

/* In both tables, the usual name of a value comes first. */
static const struct {
    const char *name;
    HbaType type;
} types[] = {{"local", TYPE_LOCAL},
             {"host", TYPE_HOST},
             {"hostssl", TYPE_HOSTSSL},
             {"hostnossl", TYPE_HOSTNOSSL},
             {"hostnogssenc", TYPE_HOST}};

static const struct {
    const char *name;
    HbaMethod method;
} methods[] = {{"trust", HBA_TRUST}, {"reject", HBA_REJECT}, {"scram-sha-256", HBA_SCRAM},
               {"md5", HBA_MD5},     {"cert", HBA_CERT},     {"peer", HBA_PEER},
               {"ldap", HBA_LDAP}};

static Status read_type(Reader *r, const Word *word, HbaType *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (str_is(word->text, types[i].name)) {
            *out = types[i].type;
            return OK;
        }
    }
    return wrong(r, "invalid connection type \"%.*s\"", word->text);
}

static Status read_method(Reader *r, const Word *word, Line *line)
{
    for (size_t i = 0; i < ARRAY_COUNT(methods); i++) {
        if (!str_is(word->text, methods[i].name))
            continue;
        line->rule.method = methods[i].method;
        line->rule.client_cert = line->rule.method == HBA_CERT;
        if (line->rule.method == HBA_CERT && line->type != TYPE_HOSTSSL)
            return wrong(r, "%.*s authentication is only supported on hostssl connections",
                         word->text);
        if (line->rule.method == HBA_PEER && line->type != TYPE_LOCAL)
            return wrong(r, "%.*s authentication is only supported on local sockets", word->text);
        return OK;
    }
    return wrong(r, "invalid authentication method \"%.*s\"", word->text);
}

/* `ldap` is NULL for the other methods. */
static Status read_option(Reader *r, const Word *word, LdapOptions *ldap, Line *line)
{
    const char *equals = memchr(word->text.ptr, '=', word->text.len);
    Str shown = word->text;

    if (ldap && ldap_options_set(r->scope, ldap, word->text))
        return OK;
    if (equals && shown.len > 4 && memcmp(shown.ptr, "ldap", 4) == 0) /* it may be a password */
        shown.len = (size_t)(equals - shown.ptr);
    if (str_is(word->text, "clientcert=verify-full") && line->type == TYPE_HOSTSSL)
        line->rule.client_cert = true;
    else if (str_is(word->text, "clientcert=verify-ca") && line->type == TYPE_HOSTSSL)
        line->rule.verify_ca = true;
    else
        return wrong(r, "unsupported authentication option \"%.*s\"", shown);
    return OK;
}

static Status read_line(Reader *r, const WordList *words, Line *line)
{
    Status st = OK;
    uint32_t at = 1;

    TRY(read_type(r, &words->data[0], &line->type));
    TRY(take_field(r, words, &at, "end-of-line before database specification%.*s",
                   &line->databases));
    TRY(take_field(r, words, &at, "end-of-line before role specification%.*s", &line->users));
    if (line->type != TYPE_LOCAL)
        TRY(read_host(r, words, &at, line));
    if (at >= words->count)
        TRY(wrong(r, "end-of-line before authentication method%.*s", STR("")));
    TRY(read_method(r, &words->data[at++], line));
    LdapOptions *ldap = line->rule.method == HBA_LDAP ? scope_new(r->scope, LdapOptions) : NULL;

    while (at < words->count)
        TRY(read_option(r, &words->data[at++], ldap, line));
    if (ldap && ldap_options_fault(ldap))
        TRY(wrong(r, "%.*s", str_from(ldap_options_fault(ldap))));
    line->rule.ldap = ldap;
done:
    return st;
}

Status hba_parse(Ctx *ctx, Scope *scope, Str text, Hba **out)
{
    Status st = OK;
    Reader reader = {.ctx = ctx, .scope = scope, .rest = text, .next_line = 1};
    Hba *hba = scope_new(scope, Hba);
    StrBuf buf;

    strbuf_init(&buf);
    while (next_line(&reader, &buf)) {
        WordList words = {0};
        Line line = {.number = reader.line};
        TRY(split(&reader, strbuf_str(&buf), &words));
        if (words.count == 0)
            continue;
        TRY(read_line(&reader, &words, &line));
        array_push(scope, &hba->lines, line);
    }
    *out = hba;
done:
    strbuf_free(&buf);
    return st;
}

// --- matching -----------------------------------------------------------------------------------

static bool matches_database(const WordList *words, const HbaClient *client)
{
    for (uint32_t i = 0; i < words->count; i++) {
        const Word *word = &words->data[i];
        bool keyword = !word->quoted;
        if (keyword && str_is(word->text, "all"))
            return true;
        if (keyword && client->replication && str_is(word->text, "replication"))
            return true;
        if (keyword && str_is(word->text, "sameuser")) {
            if (str_equal(client->database, client->user))
                return true;
        } else if (keyword && (str_is(word->text, "samerole") || str_is(word->text, "samegroup"))) {
            if (client->is_member(client->arg, client->database))
                return true;
        } else if (!(keyword && str_is(word->text, "replication")) &&
                   str_equal(word->text, client->database)) {
            return true;
        }
    }
    return false;
}

static bool matches_user(const WordList *words, const HbaClient *client)
{
    for (uint32_t i = 0; i < words->count; i++) {
        const Word *word = &words->data[i];
        if (!word->quoted && str_is(word->text, "all"))
            return true;
        if (!word->quoted && word->text.len > 1 && word->text.ptr[0] == '+') {
            if (client->is_member(client->arg, (Str){word->text.ptr + 1, word->text.len - 1}))
                return true;
        } else if (str_equal(word->text, client->user)) {
            return true;
        }
    }
    return false;
}

static bool matches_address(const Line *line, const struct sockaddr *address)
{
    const uint8_t *bytes;
    size_t count = 4;
    int family = address->sa_family;

    if (line->any_address)
        return true;
    if (family == AF_INET) {
        bytes = (const uint8_t *)&((const struct sockaddr_in *)address)->sin_addr;
    } else {
        const struct in6_addr *v6 = &((const struct sockaddr_in6 *)address)->sin6_addr;
        bytes = v6->s6_addr;
        count = 16;
        if (IN6_IS_ADDR_V4MAPPED(v6)) { /* a socket for both gives IPv4 clients so */
            bytes += 12;
            count = 4;
            family = AF_INET;
        }
    }
    if (family != line->family)
        return false;
    for (size_t i = 0; i < count; i++) {
        if ((bytes[i] ^ line->address[i]) & line->mask[i])
            return false;
    }
    return true;
}

static bool matches_type(const Line *line, const HbaClient *client)
{
    if (line->type == TYPE_LOCAL || client->address == NULL)
        return line->type == TYPE_LOCAL && client->address == NULL;
    if (line->type == TYPE_HOSTSSL)
        return client->encrypted;
    return line->type == TYPE_HOST || !client->encrypted;
}

HbaRule hba_find(const Hba *hba, const HbaClient *client)
{
    for (uint32_t i = 0; i < hba->lines.count; i++) {
        const Line *line = &hba->lines.data[i];
        if (matches_type(line, client) &&
            (client->address == NULL || matches_address(line, client->address)) &&
            matches_database(&line->databases, client) && matches_user(&line->users, client))
            return line->rule;
    }
    return (HbaRule){.method = HBA_NONE};
}

// --- lockouts -----------------------------------------------------------------------------------

static bool is_keyword(const Word *word, const char *keyword)
{
    return !word->quoted && str_is(word->text, keyword);
}

static bool covers_word(const WordList *words, const Word *wanted)
{
    for (uint32_t i = 0; i < words->count; i++) {
        const Word *word = &words->data[i];

        if (is_keyword(word, "all") ||
            (word->quoted == wanted->quoted && str_equal(word->text, wanted->text)))
            return true;
    }
    return false;
}

static bool covers_words(const WordList *words, const WordList *wanted)
{
    for (uint32_t i = 0; i < wanted->count; i++) {
        if (!covers_word(words, &wanted->data[i]))
            return false;
    }
    return true;
}

static bool covers_address(const Line *line, const Line *other)
{
    if (line->type == TYPE_LOCAL || line->any_address)
        return true;
    if (other->any_address || line->family != other->family)
        return false;
    for (size_t i = 0; i < sizeof line->mask; i++) {
        if ((line->mask[i] & ~other->mask[i]) ||
            ((line->address[i] ^ other->address[i]) & line->mask[i]))
            return false;
    }
    return true;
}

/* Whether `line` matches every client that `other` does. */
static bool covers(const Line *line, const Line *other)
{
    return (line->type == other->type || (line->type == TYPE_HOST && other->type != TYPE_LOCAL)) &&
           covers_address(line, other) && covers_words(&line->databases, &other->databases) &&
           covers_words(&line->users, &other->users);
}

static bool is_only_for_replication(const Line *line)
{
    return line->databases.count == 1 && is_keyword(&line->databases.data[0], "replication");
}

bool hba_admits_anybody(const Hba *hba)
{
    for (uint32_t i = 0; i < hba->lines.count; i++) {
        const Line *line = &hba->lines.data[i];
        bool admits = line->rule.method != HBA_REJECT && !is_only_for_replication(line);

        for (uint32_t earlier = 0; admits && earlier < i; earlier++)
            admits = !covers(&hba->lines.data[earlier], line);
        if (admits)
            return true;
    }
    return false;
}

// --- dbaspot.authentication_rules ---------------------------------------------------------------

static void write_words(RowWriter *writer, const WordList *words)
{
    StrBuf text = {0};

    for (uint32_t i = 0; i < words->count; i++) {
        const char *quote = words->data[i].quoted ? "\"" : "";
        strbuf_printf(&text, "%s%s%.*s%s", i ? "," : "", quote, (int)words->data[i].text.len,
                      words->data[i].text.ptr, quote);
    }
    writer_text(writer, str_copy(writer_scope(writer), strbuf_str(&text)));
    strbuf_free(&text);
}

const char *hba_method_name(HbaMethod method)
{
    for (size_t i = 0; i < ARRAY_COUNT(methods); i++) {
        if (methods[i].method == method)
            return methods[i].name;
    }
    return method == HBA_OWNER ? "owner" : "";
}

void hba_write_rules(const Hba *hba, HbaMethod trusted, const char *source, RowWriter *writer)
{
    for (uint32_t i = 0; i < hba->lines.count; i++) {
        const Line *line = &hba->lines.data[i];
        size_t type = 0;

        while (types[type].type != line->type)
            type++;
        writer_nonzero(writer, strcmp(source, "auth") == 0 ? 0 : line->number);
        writer_c(writer, types[type].name);
        write_words(writer, &line->databases);
        write_words(writer, &line->users);
        if (line->type == TYPE_LOCAL)
            writer_null(writer);
        else
            writer_text(writer, str_copy(writer_scope(writer), line->address_text));
        writer_c(writer,
                 hba_method_name(line->rule.method == HBA_TRUST ? trusted : line->rule.method));
        if (line->rule.client_cert || line->rule.verify_ca)
            writer_c(writer, line->rule.client_cert ? "verify-full" : "verify-ca");
        else
            writer_null(writer);
        writer_c(writer, source);
        writer_end(writer);
    }
}
