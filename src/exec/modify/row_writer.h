// SPDX-License-Identifier: Apache-2.0
//
// Writing rows of one table with everything that hangs on them: constraints, the row under its key,
// the entries of secondary indexes. Batches in; each step is done for all rows of a batch, rows in
// order. One thread. Errors are PostgreSQL's; a lock to be waited for is STATUS_LOCK_WAIT, a newer
// version STATUS_RETRY.
#ifndef DBASPOT_EXEC_MODIFY_ROW_WRITER_H
#define DBASPOT_EXEC_MODIFY_ROW_WRITER_H

#include "exec/eval/eval.h"
#include "exec/modify/byte_list.h"
#include "exec/referential/referential.h"

/* A secondary index. */
typedef struct IndexWriter {
    const Index *index;
    uint32_t *column_at;          /* positions in the table, UINT32_MAX: an expression */
    Eval **exprs;                 /* by index column; NULL: a plain column */
    Eval *predicate;              /* NULL: all rows have an entry */
    bool touched;                 /* UPDATE: a column it reads may change */
    const struct TermOps **terms; /* by column of an inverted index */
    const Vector **values;        /* by index column, of the batch at hand */
    const Vector *kept;           /* the predicate's, of the batch at hand */
    ByteList keys, old_keys;
    bool *present, *old_present; /* by row: it has an entry */
    uint32_t present_capacity;
    StrBuf claims;  /* rows still to be checked: exec/index/exclusion.h */
    StrBuf met_row; /* the key of the row that the last of them conflicted with */
} IndexWriter;

/* Each open load holds a row group in memory, so only a few partitions have one at a time. */
#define PARTITION_LOADS_MAX 4

/* Where an INSERT of many rows puts them: row_load.c. */
typedef struct RowLoad {
    struct TableLoad *load; /* NULL: they are written as rows */
    struct LoadSort *sort;  /* they wait there for their turn; NULL: their keys ascend */
    const struct StorageTable *table;
    const WriteFeed *feed;    /* may be NULL */
    bool tried;               /* there is no second one */
    uint64_t next_id, end_id; /* hidden row ids that are its own */
    StrView *id_keys;         /* BATCH_ROWS_MAX of them, for the batch at hand; may be NULL */
    /* With `sort`: the load of the rows that ascended, and the sorted rows that lie among them. */
    struct TableLoad *first;
    uint64_t loaded_count, among_count;
    /* Of a partition: its rows of the batch at hand, and the parent's `inserted` after its last. */
    Batch held;
    uint64_t last_at;
    /* Of the parent: the partitions that have a load, and how many loads it has let begin. */
    struct RowWriter *loading[PARTITION_LOADS_MAX];
    uint32_t begun_count;
} RowLoad;

typedef struct RowWriter {
    Worker *worker;
    const Table *table;
    const ModifyPlan *plan;
    Txn *txn;
    const Index *clustered; /* the primary key that orders the rows; NULL: row ids, or order_by */
    uint32_t indexes_count;
    IndexWriter *indexes;
    Eval **checks;
    bool *reads_generated;   /* by check of a domain; NULL without BEFORE triggers for rows */
    bool key_touched;        /* UPDATE: a key column may change */
    ARRAY(uint32_t) keys_at; /* UPDATE: the columns of unique keys that may change */
    bool has_locks;          /* the rows at hand are locked for their writes, and current */
    bool tries_rows, has_met_change; /* see row_claim.c */
    const Snapshot *rechecked_at;    /* shows the old row at hand; NULL: the statement's does */
    ByteList keys, rows;
    Referential *referential; /* NULL: no foreign key is concerned */
    uint32_t arbiters_count;  /* the first `indexes`: a live entry in one is no error */
    uint64_t inserted;        /* rows so far, by this statement */
    uint32_t failed_row; /* of the batch at hand, from 1: the last error is about it; 0: unknown */
    RowLoad load;
    struct Triggers *triggers;   /* NULL: none */
    struct ChangeLog *changes;   /* NULL: no incremental view reads the table */
    struct Capture *capture;     /* NULL: it is not published */
    struct Router *router;       /* of a partitioned table */
    struct RowWriter *root;      /* of a leaf: the writer whose transition tables get its rows */
    struct RowWriter *routed_by; /* of a leaf: the partitioned table's writer */
    const uint32_t *to_root;     /* see PartitionLeaf */
} RowWriter;

Status row_writer_new(Worker *worker, const ModifyPlan *plan, RowWriter **out);

/* After the statement's last row: foreign keys are checked, and do what they are to do. */
Status row_writer_finish(RowWriter *writer);
/* Checks the pending claims of either the deferrable constraints or the others. */
Status row_writer_check_claims(RowWriter *writer, bool deferrable);

/* The first columns of each batch are the table's. */
Status row_writer_check(RowWriter *writer, const Batch *rows, PolicyStage stage);
/* Sets `reads_generated`. */
void row_writer_find_generated_checks(RowWriter *writer);
/* Only the domains of the columns that are not generated, before the BEFORE triggers. */
Status row_writer_check_given(RowWriter *writer, const Batch *rows, PolicyStage stage);
/* Only the domains and the bound, for a partition that has partitions. Their triggers come next. */
Status row_writer_check_bound(RowWriter *writer, const Batch *rows);
/* The policies of the table that the statement names; row_writer_check includes them. */
Status row_writer_check_policies(RowWriter *writer, PolicyStage stage, const Batch *rows);
/* WITH CHECK OPTION. It applies to rows as they were written, so after all else. */
Status row_writer_check_views(RowWriter *writer, const Batch *rows);
Status row_writer_insert(RowWriter *writer, const Batch *rows);
/* `rows`: new row, old row, key. */
Status row_writer_update(RowWriter *writer, const Batch *rows);
/* FOR UPDATE if the value of a key changes, else FOR NO KEY UPDATE. */
RowLock row_writer_update_mode(const RowWriter *writer, const Vector *new_row,
                               const Vector *old_row, uint32_t row);
/* `rows`: old row, key. */
Status row_writer_delete(RowWriter *writer, const Batch *rows);

/* One row's turn in an INSERT … ON CONFLICT. `rows` holds one row, checked. *hit: the index in
   which a live row was in the way (then nothing is written), NULL: inserted. */
Status row_writer_try_insert(RowWriter *writer, const Batch *rows, const Index **hit);
/* All turns at once, if no row meets another and the claims succeed. REQUIRES: row_shards_may_try.
 */
struct ShardClaims;
Status row_writer_try_insert_all(RowWriter *writer, const Batch *rows,
                                 const struct ShardClaims *claims, bool *is_done);

// --- inside modify/ -----------------------------------------------------------------------------

/* An index's expressions by column and its predicate, bound over the table's columns. */
typedef struct IndexExprs {
    const Index *index;
    Expr *const *exprs; /* NULL: plain columns only */
    const Expr *predicate;
} IndexExprs;
Status index_writer_init(RowWriter *writer, const IndexExprs *source, IndexWriter *out);
/* The table's columns under these ids. */
PlanColumn *row_writer_columns(RowWriter *writer, const ColumnId *ids);
/* Keys of the batch's rows alone. */
Status row_writer_encode_keys(RowWriter *writer, const Batch *rows);
/* Without a primary key: takes so many consecutive row ids, and appends the key of the first. */
#define HIDDEN_KEY_BYTES 9
Status row_writer_take_ids(RowWriter *writer, uint32_t rows, StrBuf *first_key);
/* The rows' entries in all secondary indexes. */
Status row_writer_insert_entries(RowWriter *writer, const Batch *rows);
/* Hidden row ids of a load: from blocks of their own. */
Status row_load_take_ids(RowWriter *writer, uint32_t rows, uint64_t *first);
/* After rows were inserted: so many that the next ones had better be loaded? */
Status row_load_begin(RowWriter *writer);
/* *loaded false: nothing has happened, they must be inserted as rows, and so must all that follow.
 */
Status row_load_insert(RowWriter *writer, const Batch *rows, bool *loaded);
/* When all partitions have taken their rows of a batch: loads those of this one. They wait until
   then because another partition may have the batch undone and repeated. */
Status row_load_end_batch(RowWriter *partition);
Status row_load_finish(RowWriter *writer);
/* True while rows go to row_load_insert. */
static inline bool row_load_is_open(const RowWriter *writer)
{
    return writer->load.load || writer->load.sort;
}

/* The rows alone, without entries. */
Status row_writer_insert_rows(RowWriter *writer, const Batch *rows);

/* Rows of a load by their keys, in memory or files: load_sort.c. Batches have the table's columns,
   then the key. */
typedef struct LoadSort LoadSort;
bool load_sort_is_possible(const RowWriter *writer);
LoadSort *load_sort_new(RowWriter *writer);
Status load_sort_add(LoadSort *sort, const Batch *rows);
/* After the last row: the next ones in order, valid until the next call; no rows at the end. */
Status load_sort_next(LoadSort *sort, Batch *out);
/* The worker's scope does it, too. */
void load_sort_close(LoadSort *sort);
/* Keys of the batch's rows (fresh row ids without a primary key), and the encoded rows. */
Status row_writer_encode(RowWriter *writer, const Batch *rows);
void byte_list_clear(ByteList *list, Scope *scope, uint32_t rows);
/* The indexed values of all rows of a batch, into values/present. */
Status index_evaluate(RowWriter *writer, IndexWriter *index, const Batch *rows);
/* The entries of all rows of a batch, under the row keys, into keys/present. */
Status index_entries(RowWriter *writer, IndexWriter *index, const Batch *rows,
                     const ByteList *row_keys);
/* 23505 for a row whose key is taken. Every such key ends with the primary key. */
Status primary_key_violation(RowWriter *writer, const Batch *rows, uint32_t row);
/* 23505 about row `row` of the batch. */
Status index_violation(RowWriter *writer, const Index *index, const Vector *const *values,
                       uint32_t row);
/* "(a, b)=(1, 2)": the key of row `row`, for messages. */
void index_key_text(RowWriter *writer, const Index *index, const Vector *const *values,
                    uint32_t row, StrBuf *out);
/* Writes the entry of one row; *exists: a unique one was there. */
Status index_insert(RowWriter *writer, IndexWriter *index, const ByteList *row_keys, uint32_t row,
                    bool *exists);
/* The same of an entry as it stands. */
Status index_put(RowWriter *writer, const IndexWriter *index, Str key, Str value, bool *exists);
Status index_delete(RowWriter *writer, IndexWriter *index, Str key);
/* The values of an index's plain columns out of a batch. */
void index_plain_values(const IndexWriter *index, const Batch *rows, const Vector **out);
/* Names the table, and what of it (either may be NULL), in the error just raised. */
void row_writer_error_object(RowWriter *writer, const char *column, const char *constraint);
/* OK, STATUS_LOCK_WAIT or STATUS_RETRY. */
Status verdict_status(TxnVerdict verdict);
/* "(1, null, abc)": as PostgreSQL shows a failing row. */
void append_row_text(StrBuf *out, const Batch *rows, uint32_t columns_count, uint32_t row,
                     const TypeIoContext *io);

#endif
