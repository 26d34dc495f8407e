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

#define LOST_ROOT_HINT                                                                           \
    "Put back the newest version of \"" ROOT_NAME "\" from the bucket's versioning, or restore " \
    "a backup into a new location. Delete nothing until then."

static Status read_if_present(Ctx *ctx, Scope *scope, Stores *stores, Root *out, StoreTag *tag)
{
    StrBuf *bytes = scope_new(scope, StrBuf);

    strbuf_init_in(bytes, scope);
    Status st = stores_get_tagged(ctx, stores, ROOT_NAME, bytes, tag);
    if (st == OK && *tag->text)
        stores_set_landmark(stores, ROOT_NAME);
    if (st == OK && *tag->text)
        st = root_decode(ctx, scope, strbuf_str(bytes), out);
    if (st == E_DATA_CORRUPTED)
        error_hint(ctx, LOST_ROOT_HINT);
    return st;
}

static Status fail_without_root(Ctx *ctx, Scope *scope, Stores *stores)
{
    StoreObjects objects = {0};
    Status st = stores_list(ctx, scope, stores, folder_name(FOLDER_OBJECTS), &objects);

    if (st != OK)
        return st;
    if (objects.count == 0)
        return error_raise(ctx, E_UNDEFINED_FILE, "object store \"%s\" holds no database",
                           stores_url(stores));
    st = error_raise(ctx, E_UNDEFINED_FILE,
                     "object store \"%s\" has data, but its object \"" ROOT_NAME "\" is missing",
                     stores_url(stores));
    error_hint(ctx, LOST_ROOT_HINT);
    return st;
}

Status root_read(Ctx *ctx, Scope *scope, Stores *stores, Root *out, StoreTag *tag)
{
    StoreTag found;
    Status st = read_if_present(ctx, scope, stores, out, &found);

    if (st == OK && !*found.text)
        return fail_without_root(ctx, scope, stores);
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
            error_hint(ctx, "Give a new database a location of its own, apart from backups. "
                            "If this is a database's location: " LOST_ROOT_HINT);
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

bool root_drop_origin(Root *root, uint32_t group)
{
    Branch *branch = root_find_group(root, group);
    Str *origin = branch ? &branch->origin : NULL;

    for (uint32_t i = 0; i < root->parts.count; i++) {
        if (root->parts.data[i].group == group)
            origin = &root->parts.data[i].origin;
    }
    if (!origin || origin->len == 0)
        return false;
    *origin = STR("");
    return true;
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

Status head_find_last_epoch(Ctx *ctx, Stores *stores, uint32_t group, uint32_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "objects of a group");

    *out = 0;
    for (Folder folder = FOLDER_OBJECTS; folder <= FOLDER_LOG; folder++) {
        StoreObjects objects = {0};
        ObjectId id;

        TRY(stores_list(ctx, scope, stores, key_of_group(folder, group).text, &objects));
        for (uint32_t i = 0; i < objects.count; i++) {
            const char *key = objects.data[i].key;

            if (key_parse(folder, key, &id) && !strstr(key, EPOCH_SUFFIX))
                *out = MAX(*out, id.epoch);
        }
    }
done:
    scope_close(scope);
    return st;
}

/* OBJ-11. Release 0.2.0 left the origin in the root after the head was written, so the group's
   objects are consulted too. They may be those of a first owner that has started just now. */
static Status read_or_derive(Ctx *ctx, Stores *stores, const Part *part, Head *out, StoreTag *tag)
{
    Status st = OK;
    uint32_t epoch;

    TRY(head_read(ctx, stores, part->group, out, tag));
    if (!*tag->text && part->origin.len) {
        TRY(head_find_last_epoch(ctx, stores, part->group, &epoch));
        if (epoch == 0)
            return head_decode(ctx, part->group, part->origin, out);
        TRY(head_read(ctx, stores, part->group, out, tag));
    }
    if (!*tag->text || (out->origin == ORIGIN_FORCE && out->checkpoints_count == 0))
        FAIL(ctx, E_UNDEFINED_FILE, "\"%s/%s\" is missing", stores_url(stores),
             key_of_group(FOLDER_HEADS, part->group).text);
done:
    return st;
}

Status head_read_of(Ctx *ctx, Stores *stores, const Branch *branch, Head *out, StoreTag *tag)
{
    Status st = read_or_derive(ctx, stores,
                               &(Part){.group = branch->group, .origin = branch->origin}, out, tag);

    if (!head_is_lost(st))
        return st;
    error_detail(ctx, "It is the head of branch \"%s\". No objects are deleted while it is lost.",
                 branch->name);
    error_hint(ctx, "Put the object back from a copy of the store, or start the branch's last "
                    "single server with its data directory and --force. Otherwise reset the branch "
                    "from another, or drop it.");
    return st;
}

Status head_read_of_part(Ctx *ctx, Stores *stores, const Part *part, Head *out, StoreTag *tag)
{
    Status st = read_or_derive(ctx, stores, part, out, tag);

    if (!head_is_lost(st))
        return st;
    error_detail(ctx, "It is the head of set %u. No objects are deleted while it is lost.",
                 part->set);
    error_hint(ctx, "Put the object back from a copy of the store. Otherwise reset its branch from "
                    "another, or drop that.");
    return st;
}

/* A head that was put back from a copy does not know of the epochs after it. A reservation whose
   reply is lost only skips a number. */
Status head_reserve_epoch(Ctx *ctx, Stores *stores, Head *head)
{
    Status st = OK;
    bool is_written = false;

    for (int attempts = 0; !is_written;) {
        ObjectId first = {head->group, head->epoch + 1, 0};
        StoreKey key = key_of_object(FOLDER_OBJECTS, first, EPOCH_SUFFIX);

        st = stores_put_if(ctx, stores, key.text, STR("\n"), &(StoreTag){0}, &is_written);
        if (st == OK)
            head->epoch++;
        else
            TRY(control_retry(ctx, st, key.text, &attempts));
    }
done:
    return st;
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

Status head_fence(Ctx *ctx, Stores *stores, uint32_t group, Status (*check)(Ctx *ctx, void *arg),
                  void *arg)
{
    Status st = OK;
    Head *head = mem_alloc(sizeof *head);
    StoreTag tag;

    for (int attempts = 0;;) {
        bool is_written;

        *head = (Head){.group = group};
        st = head_read(ctx, stores, group, head, &tag);
        if (st == E_DATA_CORRUPTED) {
            error_clear(ctx);
            *head = (Head){.group = group};
            st = OK;
        }
        TRY(st);
        if (check)
            TRY(check(ctx, arg));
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
