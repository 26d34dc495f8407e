// SPDX-License-Identifier: Apache-2.0
//
// The copying of a move, from the source's leader straight to the target's. The mover asks the
// target to take the next part of a piece into its branch, and the target asks the source for it.
// A part is a column file with the rows that are newer, or rows alone. In an object store the
// target first borrows the file, and then gets only its name.
#include "shard/set/handover.h"

#include "bucket/member/loans.h"
#include "features/retention/retention.h"
#include "node/piece.h"
#include "shard/coord/coordinator.h"
#include "shard/set/participant.h"
#include "storage/table/table_part.h"

#define STEP_ROWS      256u
/* A copied file is in memory several times while it is prepared. */
#define FILE_BYTES_MAX ((uint64_t)128 << 20)
#define MEMORY_SHARE   16
/* Of the rows that are read for one part, over those that it may have. */
#define SKIPPED_MAX    8u

void part_request_encode(StrBuf *out, const PartRequest *request)
{
    bytes_put_u32(out, request->source.set);
    bytes_put_u32(out, request->source.piece);
    bytes_put_u32(out, request->target);
    bytes_put_str(out, request->map);
    bytes_put_str(out, request->from);
    bytes_put_u64(out, request->bulk_bytes);
}

static PartRequest part_request_decode(ByteReader *reader)
{
    PartRequest request = {.source.set = bytes_take_u32(reader)};

    request.source.piece = bytes_take_u32(reader);
    request.target = bytes_take_u32(reader);
    request.map = bytes_take_str(reader);
    request.from = bytes_take_str(reader);
    request.bulk_bytes = bytes_take_u64(reader);
    reader->bad |= !set_id_is_valid(request.source.set);
    return request;
}

PartResult part_result_decode(ByteReader *reader)
{
    PartResult result = {.has_more = bytes_take_u8(reader)};

    result.next = bytes_take_str(reader);
    result.rows = bytes_take_u64(reader);
    result.bytes = bytes_take_u64(reader);
    return result;
}

static void part_result_encode(StrBuf *out, const PartResult *result)
{
    bytes_put_u8(out, result->has_more);
    bytes_put_str(out, result->next);
    bytes_put_u64(out, result->rows);
    bytes_put_u64(out, result->bytes);
}

// --- at the source ------------------------------------------------------------------------------

typedef struct Giving {
    Served *call;
    PartRequest request;
    const Snapshot *snapshot;
    TablePart part;
    size_t bytes_max; /* of `rows` */
    StrBuf rows;
    PartResult result;
} Giving;

static Status put_row(void *arg, Str key, Str row)
{
    Giving *self = arg;

    bytes_put_str(&self->rows, key);
    bytes_put_u8(&self->rows, row.ptr != NULL);
    bytes_put_str(&self->rows, row.ptr ? row : STR(""));
    self->result.rows++;
    return self->rows.len < self->bytes_max ? OK : STATUS_ENOUGH;
}

static uint64_t copied_bytes_max(const Served *call)
{
    uint64_t memory = (uint64_t)settings_int(call->service->settings, SETTING_MEMORY_LIMIT);

    return memory ? MIN(memory / MEMORY_SHARE, FILE_BYTES_MAX) : FILE_BYTES_MAX;
}

static Status read_rows(Ctx *ctx, Giving *self)
{
    Status st = OK;
    Scope *scope = self->call->scope, *scratch = scope_open(scope, "slot");
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    ShardMap *map = NULL;
    size_t read_bytes = 0;
    RawScan *scan;

    if (self->request.map.len)
        TRY(shard_map_decode(ctx, scope, self->request.map, &map));
    TRY(table_raw_scan_open(ctx, scope, self->snapshot, self->request.source.piece,
                            self->part.range, false, &scan));
    for (uint32_t count = 1; count; scope_reset(scratch)) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_raw_scan_next(ctx, scan, keys, rows, STEP_ROWS, &count));
        for (uint32_t i = 0; i < count; i++) {
            if (self->rows.len >= self->bytes_max || read_bytes >= SKIPPED_MAX * self->bytes_max) {
                self->result.has_more = true;
                self->result.next = str_copy(scope, keys[i]);
                return OK;
            }
            read_bytes += keys[i].len + rows[i].len;
            if (!map || shard_map_at_key(scratch, map, keys[i])->piece == self->request.target)
                (void)put_row(self, keys[i], rows[i].ptr ? rows[i] : STR(""));
        }
    }
done:
    return st;
}

/* A file that awaits an erasure would bring deleted rows to a set that has none. */
static Status find_part(Ctx *ctx, Giving *self)
{
    Status st = OK;
    KeyPlace from = {self->request.source.piece, self->request.from};
    Node *node = self->call->participant->node;
    EraseRequest erasure;

    ctx->cancel = &self->call->participant->is_stopping;
    TRY(reads_open_piece(ctx, self->call, from.relation, &self->snapshot));
    TRY(erase_read_request(ctx, self->call->scope, node, &erasure));
    bool may_give_files = self->request.bulk_bytes && !self->request.map.len &&
                          erasure.ts <= node_retention(node)->erased_ts;
    self->part = table_part_at(self->snapshot, &from, may_give_files);
done:
    return st;
}

/* Empty unless the part has a file that is worth a loan. A move goes on while the store fails. */
static Str make_offer(Ctx *ctx, const Giving *self)
{
    Bucket *bucket = self->call->participant->node->bucket;
    StrBuf *offer = scope_new(self->call->scope, StrBuf);

    if (table_part_bytes(&self->part) < PART_BYTES_MIN || !loans_are_possible(bucket))
        return STR("");
    strbuf_init_in(offer, self->call->scope);
    if (loan_offer(ctx, bucket, table_part_path(self->call->scope, &self->part), offer) != OK)
        error_clear(ctx);
    return strbuf_str(offer);
}

Status handover_serve_offer(Ctx *ctx, Served *call)
{
    Giving self = {.call = call, .request = part_request_decode(&call->body)};
    Status st = find_part(ctx, &self);

    if (st == OK)
        strbuf_append_str(call->reply, make_offer(ctx, &self));
    return st;
}

/* The reply is the timestamp that was read at, a PartResult, the rows, whether a taken offer still
   holds, and perhaps a file. */
Status handover_serve_give(Ctx *ctx, Served *call)
{
    Status st = OK;
    Giving self = {.call = call, .request = part_request_decode(&call->body)};
    Str taken = call->body.rest;
    StrBuf file = {0};
    StorageTable table;
    uint64_t file_rows = 0;

    TRY(find_part(ctx, &self));
    bool is_lent = taken.len && str_equal(taken, make_offer(ctx, &self));
    if (!is_lent && table_part_bytes(&self.part) > copied_bytes_max(call))
        self.part.segment = NULL;
    bool has_files = piece_describe(call->participant->node->storage, call->scope,
                                    self.request.source.piece, &table) &&
                     !table.rows_only;
    self.bytes_max = MAX(has_files ? self.request.bulk_bytes : 0, PART_BYTES_MIN);
    self.result = (PartResult){.has_more = self.part.range.has_high, .next = self.part.range.high};
    st = self.part.segment ? table_part_news(ctx, self.snapshot, &self.part, put_row, &self)
                           : STATUS_ENOUGH;
    if (st == OK) {
        TRY(table_part_encode(ctx, &self.part, self.request.target, is_lent, &file, &file_rows));
    } else if (st == STATUS_ENOUGH) { /* too much is newer than the file, if there is one */
        strbuf_clear(&self.rows);
        self.result.rows = 0;
        st = read_rows(ctx, &self);
    }
    TRY(st);
    self.result.rows += file_rows;
    self.result.bytes = self.rows.len + file.len;
    part_result_encode(call->reply, &self.result);
    bytes_put_str(call->reply, strbuf_str(&self.rows));
    if (taken.len)
        bytes_put_u8(call->reply, is_lent);
    strbuf_append_str(call->reply, strbuf_str(&file));
done:
    strbuf_free(&self.rows);
    strbuf_free(&file);
    return st;
}

// --- at the target ------------------------------------------------------------------------------

static Status put_rows(Ctx *ctx, Txn *txn, RelationId piece, ByteReader rows)
{
    Status st = OK;

    while (rows.rest.len) {
        Str key = bytes_take_str(&rows);
        bool exists = bytes_take_u8(&rows);
        Str row = bytes_take_str(&rows);

        TRY(call_check(ctx, &rows));
        TRY(exists ? txn_put_unlocked(ctx, txn, piece, key, row)
                   : txn_delete_unlocked(ctx, txn, piece, key));
    }
done:
    return st;
}

/* Leaves the reply after its timestamp. */
static Status ask(Ctx *ctx, const Served *call, SetCall *source, CallKind kind,
                  const PartRequest *request, Str rest)
{
    StrBuf *body = set_call_begin(
        source, kind,
        (SetHeader){.read_ts = call->header.read_ts, .home_term = call->header.home_term});

    part_request_encode(body, request);
    strbuf_append_str(body, rest);
    Status st = set_call_run(ctx, source);
    if (st == OK)
        bytes_take_u64(&source->call.reply);
    return st;
}

/* *out is the offer that has been taken. If it is empty, the file is copied. */
static Status borrow(Ctx *ctx, Served *call, SetCall *source, const PartRequest *request, Str *out)
{
    Status st = OK;
    Bucket *bucket = call->participant->node->bucket;

    *out = STR("");
    if (!request->bulk_bytes || request->map.len || !loans_are_possible(bucket))
        return OK;
    TRY(ask(ctx, call, source, CALL_OFFER, request, STR("")));
    Str offer = source->call.reply.rest;
    if (offer.len && loan_take(ctx, call->scope, bucket, offer) == OK)
        *out = str_copy(call->scope, offer);
    else if (offer.len)
        shard_log(call->service, "set %u: a file is copied, since it cannot be borrowed: %s",
                  call->participant->set, ctx->error.message);
    error_clear(ctx);
done:
    return st;
}

static Status take(Ctx *ctx, Served *call, Coordinator *coordinator, const PartRequest *request)
{
    Status st = OK;
    SetCall *source = set_call_new(call->scope, coordinator, request->source.set);
    ByteReader *reply = &source->call.reply;
    Str borrowed;

    TRY(borrow(ctx, call, source, request, &borrowed));
    TRY(ask(ctx, call, source, CALL_GIVE, request, borrowed));
    PartResult result = part_result_decode(reply);
    Str rows = bytes_take_str(reply);
    if (borrowed.len && !bytes_take_u8(reply))
        borrowed = STR("");
    TRY(call_check(ctx, reply));
    if (result.bytes)
        TRY(branch_open(ctx, call));
    if (reply->rest.len)
        TRY(txn_branch_take_load(ctx, call->branch->txn, reply, borrowed));
    TRY(put_rows(ctx, call->branch->txn, request->target, (ByteReader){.rest = rows}));
    part_result_encode(call->reply, &result);
done:
    return st;
}

Status handover_serve_take(Ctx *ctx, Served *call)
{
    PartRequest request = part_request_decode(&call->body);

    call->body.bad |= call->branch->txn != NULL;
    if (call_check(ctx, &call->body) != OK)
        return ctx->error.status;
    Coordinator *coordinator = shard_borrow_node(call->service);
    if (!coordinator)
        return storage_leader_changed(ctx);
    ctx->cancel = &call->participant->is_stopping;
    Status st = take(ctx, call, coordinator, &request);
    if (st != OK)
        branch_reset(call->branch);
    scope_reset(call->scope);
    shard_return_coordinator(call->service);
    return st;
}
