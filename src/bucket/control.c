// SPDX-License-Identifier: Apache-2.0
//
// Every version of the root or of a head has contents of its own, so a tag is never met twice and a
// delayed write cannot take effect after a later one. See control.h.
#include "bucket/control.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/web/http.h"

#define FAILURES_MAX  8
#define CONFLICTS_MAX 40

/* Seven digits: a group's number is also in the path of a gateway's Unix socket. */
#define FIRST_GROUP_MIN    1000000u
#define FIRST_GROUPS_COUNT 8000000u

Status control_retry(Ctx *ctx, Status st, const char *key, int *attempts)
{
    ++*attempts;
    if (st != OK && (st != E_IO || *attempts >= FAILURES_MAX))
        return st;
    if (*attempts >= CONFLICTS_MAX)
        return error_raise(ctx, E_OBJECT_IN_USE,
                           "other processes keep changing \"%s\" of the object store", key);
    error_clear(ctx);
    return *attempts == 1 ? ctx_check_cancel(ctx) : http_back_off(ctx, MIN(*attempts - 1, 4));
}

/* --- the root ------------------------------------------------------------------------------- */

static Status read_if_present(Ctx *ctx, Scope *scope, Stores *stores, Root *out, StoreTag *tag)
{
    StrBuf *bytes = scope_new(scope, StrBuf);

    strbuf_init_in(bytes, scope);
    Status st = stores_get_tagged(ctx, stores, ROOT_NAME, bytes, tag);
    if (st == OK && *tag->text)
        stores_set_landmark(stores, ROOT_NAME);
    return st == OK && *tag->text ? root_decode(ctx, scope, strbuf_str(bytes), out) : st;
}

Status root_read(Ctx *ctx, Scope *scope, Stores *stores, Root *out, StoreTag *tag)
{
    StoreTag found;
    Status st = read_if_present(ctx, scope, stores, out, &found);

    if (st == OK && !*found.text)
        return error_raise(ctx, E_UNDEFINED_FILE, "object store \"%s\" holds no database",
                           stores_url(stores));
    if (st == OK && tag)
        *tag = found;
    return st;
}

Status root_write(Ctx *ctx, Stores *stores, Root *root, StoreTag *tag, bool *is_written)
{
    Status st = OK;
    StrBuf bytes = {0};

    *is_written = false;
    TRY(random_entropy(ctx, &root->nonce, sizeof root->nonce));
    root_prune(root);
    root_encode(&bytes, root);
    if (bytes.len > STORE_SMALL_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the object store has too many branches");
    TRY(stores_put_if(ctx, stores, ROOT_NAME, strbuf_str(&bytes), tag, is_written));
    if (*is_written)
        stores_set_landmark(stores, ROOT_NAME);
done:
    strbuf_free(&bytes);
    return st;
}

/* A catalog names the group on which a table is published, and can be restored and moved to
   another store. Each store therefore numbers its groups from a random start. */
static Status make_root(Ctx *ctx, Scope *scope, Root *out)
{
    Status st = OK;
    uint32_t group;

    TRY(random_entropy(ctx, &group, sizeof group));
    group = FIRST_GROUP_MIN + group % FIRST_GROUPS_COUNT;
    *out = (Root){.next_group = group + 1};
    TRY(random_entropy(ctx, &out->id, sizeof out->id));
    TRY(random_entropy(ctx, out->secret, sizeof out->secret));
    array_push(scope, &out->branches,
               (Branch){.name = BRANCH_MAIN,
                        .parent = "",
                        .group = group,
                        .created_us = clock_wall_us(),
                        .origin = head_make_empty(scope, group)});
done:
    return st;
}

Status root_read_or_create(Ctx *ctx, Scope *scope, Stores *stores, Root *out)
{
    Status st = OK;
    StoreObjects heads = {0};
    StoreTag tag;

    for (int attempts = 0;;) {
        bool is_written;

        TRY(read_if_present(ctx, scope, stores, out, &tag));
        if (*tag.text)
            break;
        if (heads.count) { /* listed before the root was read, so not of a new database */
            st = error_raise(ctx, E_DUPLICATE_FILE,
                             "\"%s\" is in use, but has no \"" ROOT_NAME "\"", stores_url(stores));
            error_hint(ctx, "Give the database a location of its own, apart from backups.");
            break;
        }
        TRY(stores_list(ctx, scope, stores, folder_name(FOLDER_HEADS), &heads));
        if (heads.count)
            continue;
        TRY(control_probe(ctx, stores, true));
        TRY(make_root(ctx, scope, out));
        st = root_write(ctx, stores, out, &tag, &is_written);
        if (is_written)
            break;
        TRY(control_retry(ctx, st, ROOT_NAME, &attempts));
    }
done:
    return st;
}

Status root_update(Ctx *ctx, Stores *stores, RootChange change, void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "root");

    for (int attempts = 0;; scope_reset(scope)) {
        bool is_changed = false, is_written;
        StoreTag tag;
        Root root;

        TRY(root_read(ctx, scope, stores, &root, &tag));
        TRY(change(ctx, scope, arg, &root, &is_changed));
        if (!is_changed)
            break;
        st = root_write(ctx, stores, &root, &tag, &is_written);
        if (is_written)
            break;
        TRY(control_retry(ctx, st, ROOT_NAME, &attempts));
    }
done:
    scope_close(scope);
    return st;
}

Status root_update_in_turn(Ctx *ctx, Stores *stores, RootChange change, void *arg)
{
    Status st = stores_begin_turn(ctx, stores);

    if (st != OK)
        return st;
    st = root_update(ctx, stores, change, arg);
    stores_end_turn(stores);
    return st;
}

Status root_require(Ctx *ctx, const Root *root, const char *name, Branch **out)
{
    *out = root_find(root, name);
    return *out ? OK : error_raise(ctx, E_UNDEFINED_OBJECT, "branch \"%s\" does not exist", name);
}

/* --- heads ---------------------------------------------------------------------------------- */

Status head_read(Ctx *ctx, Stores *stores, uint32_t group, Head *out, StoreTag *tag)
{
    StrBuf bytes = {0};
    Status st = stores_get_tagged(ctx, stores, key_of_group(FOLDER_HEADS, group).text, &bytes, tag);

    if (st == OK && *tag->text)
        st = head_decode(ctx, group, strbuf_str(&bytes), out);
    strbuf_free(&bytes);
    return st;
}

Status head_read_of(Ctx *ctx, Stores *stores, const Branch *branch, Head *out, StoreTag *tag)
{
    Status st = head_read(ctx, stores, branch->group, out, tag);

    if (st != OK || *tag->text)
        return st;
    if (branch->origin.len)
        return head_decode(ctx, branch->group, branch->origin, out);
    return error_raise(ctx, E_UNDEFINED_FILE, "\"%s/%s\", the head of branch \"%s\", is missing",
                       stores_url(stores), key_of_group(FOLDER_HEADS, branch->group).text,
                       branch->name);
}

Status head_read_of_part(Ctx *ctx, Stores *stores, const Part *part, Head *out, StoreTag *tag)
{
    Status st = head_read(ctx, stores, part->group, out, tag);

    if (st != OK || *tag->text)
        return st;
    if (part->origin.len)
        return head_decode(ctx, part->group, part->origin, out);
    return error_raise(ctx, E_UNDEFINED_FILE, "\"%s/%s\", the head of set %u, is missing",
                       stores_url(stores), key_of_group(FOLDER_HEADS, part->group).text, part->set);
}

Str head_make_empty(Scope *scope, uint32_t group)
{
    Head *head = scope_new(scope, Head);
    StrBuf *bytes = scope_new(scope, StrBuf);

    head->group = group;
    strbuf_init_in(bytes, scope);
    head_encode(bytes, head);
    return strbuf_str(bytes);
}

Status head_write(Ctx *ctx, Stores *stores, Head *head, StoreTag *tag, bool *is_written)
{
    StrBuf bytes = {0};

    head->counter++;
    head_encode(&bytes, head);
    Status st = stores_put_if(ctx, stores, key_of_group(FOLDER_HEADS, head->group).text,
                              strbuf_str(&bytes), tag, is_written);
    strbuf_free(&bytes);
    return st;
}

Status head_fence(Ctx *ctx, Stores *stores, uint32_t group)
{
    Status st = OK;
    Head *head = mem_alloc(sizeof *head);
    StoreTag tag;

    for (int attempts = 0;;) {
        bool is_written;

        *head = (Head){.group = group};
        TRY(head_read(ctx, stores, group, head, &tag));
        if (head->state == HEAD_DROPPED)
            break;
        head->state = HEAD_DROPPED;
        st = head_write(ctx, stores, head, &tag, &is_written);
        if (is_written)
            break;
        TRY(control_retry(ctx, st, key_of_group(FOLDER_HEADS, group).text, &attempts));
    }
done:
    mem_free(head);
    return st;
}
