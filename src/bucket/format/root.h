// SPDX-License-Identifier: Apache-2.0
//
// The root: the one object that lists a store's branches, their parts, holds and loans.
// It is replaced by conditional writes, and has no row of a started branch. Plain data.
#ifndef DBASPOT_BUCKET_FORMAT_ROOT_H
#define DBASPOT_BUCKET_FORMAT_ROOT_H

#include "bucket/format/envelope.h"
#include "storage/relation.h"

#define BRANCH_MAIN       "main"
#define BRANCH_NAME_SIZE  64u
#define ROOT_SECRET_BYTES 32u
/* After a branch's name in a host name, it asks for its readers. No new branch's name ends so. */
#define READERS_SUFFIX    "--ro"
/* With 16 hex digits, it names the branch that keeps the objects of a running restore. */
#define EXPORT_PREFIX     "restore-"
/* Between a branch's name and its group, in the name under which a reset keeps what it replaces. */
#define REPLACED_INFIX    "--reset-"

typedef struct Branch {
    const char *name;
    const char *parent; /* its name at that time; empty: none */
    uint32_t group, parent_group;
    uint64_t nonce;      /* tells its creator that a write whose reply was lost has happened */
    int64_t created_us;  /* or when it was replaced */
    Timestamp at_ts;     /* it has the parent's commits up to here */
    Timestamp erased_ts; /* the parent's last erasure that had finished in what it started from */
    /* Its first head, encoded, which keeps that head's objects. Empty once the head is written. */
    Str origin;
} Branch;

/* The group of one incarnation of a set, in a branch with sharded tables. */
typedef struct Part {
    uint32_t branch_group, set, incarnation;
    uint32_t group;
    /* The set may have rows from then on, so a branch needs it. 0: that is not known yet. */
    Timestamp born_ts;
    Timestamp ended_ts; /* no later branch needs it; 0: it is in use */
    Str origin;         /* as that of a branch */
} Part;

/* As the number of a hold's object: it keeps all objects of that epoch. */
#define HOLD_EPOCH UINT64_MAX

/* Keeps a checkpoint's objects for a replica whose directory names them (OBJ-8). */
typedef struct Hold {
    uint32_t group;
    uint32_t member; /* in that Raft group */
    uint64_t cluster_id;
    ObjectId id;
    Timestamp erased_ts; /* the last erasure that had finished in what it keeps */
} Hold;

/* Keeps an object that a group has taken over from another (OBJ-10). */
typedef struct Loan {
    ObjectId object;
    ObjectId from; /* the borrower's checkpoints from this id on name it if they need it */
} Loan;

typedef struct Root {
    uint64_t id;                       /* random */
    uint64_t nonce;                    /* random for each version */
    uint32_t next_group;               /* lower ones that are not listed are dropped for good */
    uint8_t secret[ROOT_SECRET_BYTES]; /* by which servers know gateways */
    ARRAY(Branch) branches;
    ARRAY(Part) parts;
    ARRAY(Hold) holds;
    ARRAY(Loan) loans;
} Root;

void root_encode(StrBuf *out, const Root *root);
/* The result refers to `bytes`. */
Status root_decode(Ctx *ctx, Scope *scope, Str bytes, Root *out);
/* NULL if there is none. */
Branch *root_find(const Root *root, const char *name);
Branch *root_find_group(const Root *root, uint32_t group);
/* Of a branch or of a part. */
bool root_has_group(const Root *root, uint32_t group);
bool root_has_parts(const Root *root, uint32_t branch_group);
/* Removes the loans that a group with this newest checkpoint no longer needs. True: there were any.
 */
bool root_end_loans(Root *root, ObjectId newest);
/* Removes the parts, holds and loans of groups that are no longer listed. */
void root_prune(Root *root);
/* Valid names can be labels of host names, apart from underscores, and names of directories. */
bool branch_name_is_valid(Str name);
bool branch_name_has_readers_suffix(Str name);
/* The name under which a reset keeps the branch. */
const char *branch_replaced_name(Scope *scope, const Branch *branch);
bool branch_is_replaced(const Branch *branch);
/* The one branch that clients can use; NULL if there are several. */
const Branch *root_only_branch(const Root *root);

#endif
