// SPDX-License-Identifier: Apache-2.0
//
// A TPC-C database after the public specification (revision 5.11): sizes, random values, loading it
// into a server, running the five transactions against it, and the twelve consistency conditions.
// One PgClient is one thread's; a Tpcc is read-only after it is made.
#ifndef DBASPOT_CLI_WORKLOAD_TPCC_H
#define DBASPOT_CLI_WORKLOAD_TPCC_H

#include "cli/workload/pg_client.h"
#include "os/random.h"

#define TPCC_DISTRICTS      10 /* of a warehouse */
#define TPCC_LINES_MIN      5  /* of an order */
#define TPCC_LINES_MAX      15
#define TPCC_NAME_BYTES     16 /* of a customer's last name, its end included */
#define TPCC_WAREHOUSES_MAX 10000
#define TPCC_TERMINALS_MAX  1000
#define TPCC_SHRINK_MAX     100

/* What the sizes of tables follow from. */
typedef struct Tpcc {
    int warehouses;
    int customers; /* of a district; it begins with as many orders */
    int items;
    int replicas; /* of each shard; 0: unsharded */
} Tpcc;

/* With `shrink` n, warehouses have an n-th of their items and customers. */
Tpcc tpcc_sizes(int warehouses, int shrink);

// --- random values (tpcc_random.c) -------------------------------------------------------------

int tpcc_between(Random *random, int low, int high);
/* Customers and items are not asked for evenly (clause 2.1.6). */
int tpcc_random_customer(Random *random, const Tpcc *tpcc);
int tpcc_random_item(Random *random, const Tpcc *tpcc);
/* Of the thousand names; those of the first thousand customers of a district are numbered. */
void tpcc_last_name(int number, char out[TPCC_NAME_BYTES]);
int tpcc_random_name(Random *random, const Tpcc *tpcc);

// --- the database ------------------------------------------------------------------------------

/* Makes the tables (`replace`: drops those that are there first) and fills them. */
Status tpcc_load(Ctx *ctx, PgClient *client, const Tpcc *tpcc, bool replace, bool is_quiet);
/* The sizes of the database that is there. */
Status tpcc_measure(Ctx *ctx, PgClient *client, Tpcc *out);
/* Writes a line for each condition to stdout; E_DATA_CORRUPTED if one does not hold. */
Status tpcc_check(Ctx *ctx, PgClient *client, bool is_quiet);

// --- transactions (tpcc_transactions.c) --------------------------------------------------------

typedef enum TpccKind {
    TPCC_NEW_ORDER,
    TPCC_PAYMENT,
    TPCC_ORDER_STATUS,
    TPCC_DELIVERY,
    TPCC_STOCK_LEVEL,
    TPCC_KINDS
} TpccKind;

typedef struct TpccTerminal {
    const Tpcc *tpcc;
    PgClient *client;
    int warehouse, district; /* its own */
    Random random;
} TpccTerminal;

/* Prepares the statements. */
Status tpcc_terminal_open(Ctx *ctx, TpccTerminal *terminal);
/* Runs one transaction to its end; *rolled_back: as one new order in a hundred is meant to. After
   E_SERIALIZATION_FAILURE or E_DEADLOCK it is undone, and the same call with the same state of
   `random` is the same transaction again. */
Status tpcc_run_transaction(Ctx *ctx, TpccTerminal *terminal, TpccKind kind, bool *rolled_back);

// --- a run (tpcc_run.c) ------------------------------------------------------------------------

typedef struct TpccRun {
    const char *url;
    const char *nodes; /* URLs between spaces, for the warehouses in turn; NULL: `url` */
    int terminals;
    int seconds;
    uint64_t seed;
} TpccRun;

/* Terminals, one connection and thread each, run transactions without keying or thinking; writes
   what came of them to stdout, also when the server was lost: that is E_CONNECTION_FAILURE. */
Status tpcc_run(Ctx *ctx, const Tpcc *tpcc, const TpccRun *run);

#endif
