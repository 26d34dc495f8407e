// SPDX-License-Identifier: Apache-2.0
//
// Inside the adapter: the only place that sees PostgreSQL's headers. A Parse is one call of
// sql_parse on one thread. Its status is sticky: the converters return what they have (NULL, an
// empty list) once it is set, so they need no check of their own,  and sql_parse returns it.
#ifndef DBASPOT_SQL_PARSE_PARSE_INT_H
#define DBASPOT_SQL_PARSE_PARSE_INT_H

#include "postgres.h"

#include "nodes/parsenodes.h"
#include "nodes/pg_list.h"
#include "parser/parser.h"

#include "sql/ast_partition.h"
#include "sql/parse/parse.h"

typedef struct Parse {
    Ctx *ctx;
    Scope *scope;
    Str text;
    Str statement; /* the part of it that is being converted */
    Status status; /* the first failure; converters do nothing after it */
    uint32_t depth;
    uint32_t arms_max; /* of the longest chain of set operations */
    int32_t params_max;
    const Node *multi_source; /* of UPDATE SET (a, b) = ..., and its conversion */
    AstNode *multi_node;
    SqlNodes *nodes; /* gets each new node; may be NULL */
} Parse;

#define PARSE_NEW(p, kind, T, location) ((T *)parse_new((p), kind, (location), sizeof(T)))

/* parse.c */
AstNode *parse_new(Parse *p, AstKind kind, int32_t location, size_t bytes);
/* Sets the library up for the calling thread, once. */
void parse_prepare_thread(void);
/* What sql_parse refuses, and what is too deep for the library's own recursive walks. The thread's
   next call of the library reads keywords as this one did. */
Status parse_check_depth(Ctx *ctx, Scope *scope, Str text);
void parse_fail(Parse *p, Status status, int location, const char *format, ...) PRINTF_LIKE(4, 5);
/* 0A000: "<feature> is not supported". */
void parse_unsupported(Parse *p, int location, const char *feature);
/* One level deeper; false (and 54001) when too deep or already failed. Pair with parse_leave. */
bool parse_enter(Parse *p);
static inline void parse_leave(Parse *p)
{
    p->depth--;
}

/* parse_token.c: a set of the keywords that were names in PostgreSQL 15, a bit for each. */
typedef uint32_t ParseWords;
/* The only one that was a keyword too, as in "time without time zone". It is the last. */
#define PARSE_WORD_WITHOUT ((ParseWords)1 << 13)
/* Until the next call, the thread's scanner gives `as_names` as identifiers, and stops when `ctx`,
   which may be NULL, is cancelled. */
void parse_set_scanner(Ctx *ctx, ParseWords as_names);
/* The words that it has read since. */
ParseWords parse_words_seen(void);

/* Until the next call, the grammar gets its tokens from `replay`; NULL: from the scanner. */
struct Replay;
void parse_set_replay(struct Replay *replay);

/* extension/reader.c: runs the grammar with our clauses added, in the current memory context.
   Returns NULL or the error. REQUIRES: `mode` is that of statements or of an expression. */
ErrorData *parse_extended(Str text, RawParseMode mode, List **out);

/* parse_name.c: strings, names, types, options, roles, aliases. */
Str parse_str(Parse *p, const char *text);
AstNames parse_names(Parse *p, const List *list);
/* [[catalog.]schema.]name; more parts are 42601 at `location`. */
AstName parse_name(Parse *p, const List *list, int location);
/* The same, without the pg_catalog that the grammar puts before json and json_object. */
AstName parse_written_name(Parse *p, const List *list, int location);
/* A number that does not fit 32 bits, in plain decimal notation. */
Str parse_number(Parse *p, const char *text, int location);
/* "t.c" of a longer name: the last part in *member, what is before it as the result. */
AstName parse_member_name(Parse *p, const List *list, Str *member);
AstTypeName *parse_type_name(Parse *p, const TypeName *type);
AstNode *parse_value(Parse *p, const Node *node);
AstList parse_options(Parse *p, const List *options);
/* OPTIONS (ADD …, SET …, DROP …), in external/parse_external.c. */
AstList parse_foreign_options(Parse *p, const List *options);
AstRole *parse_role(Parse *p, const RoleSpec *role);
AstAlias *parse_alias(Parse *p, const Alias *alias);
AstTableRef *parse_table_ref(Parse *p, const RangeVar *relation);
AstPersistence parse_persistence(const RangeVar *relation);

/* Converts each element; `convert` gets a non-NULL node. */
typedef AstNode *(*ParseConvert)(Parse *p, const Node *node);
AstList parse_list(Parse *p, const List *list, ParseConvert convert);

/* parse_expr.c */
AstNode *parse_expr(Parse *p, const Node *node);
AstList parse_exprs(Parse *p, const List *list);
AstList parse_indirection_steps(Parse *p, const List *steps);
/* SortBy -> AstSortKey, WindowDef -> AstWindowDef; as ParseConvert. */
AstNode *parse_sort_key(Parse *p, const Node *node);
AstNode *parse_window(Parse *p, const Node *node);

/* parse_json.c: any other node is 0A000. */
AstNode *parse_json_expr(Parse *p, const Node *node);
AstNode *parse_xml_expr(Parse *p, const XmlExpr *raw);
AstNode *parse_xml_table(Parse *p, const RangeTableFunc *raw);
AstNode *parse_xml_serialize(Parse *p, const XmlSerialize *raw);
AstNode *parse_json_table(Parse *p, const JsonTable *raw);

/* parse_select.c */
AstNode *parse_select(Parse *p, const SelectStmt *select);
AstNode *parse_from_item(Parse *p, const Node *node);
AstNode *parse_target(Parse *p, const Node *node);
AstWith *parse_with(Parse *p, const WithClause *with);

/* parse_dml.c */
AstList parse_returning(Parse *p, const ReturningClause *clause, AstRowNames *names);
AstNode *parse_insert(Parse *p, const InsertStmt *insert);
AstNode *parse_update(Parse *p, const UpdateStmt *update);
AstNode *parse_delete(Parse *p, const DeleteStmt *deletion);
AstNode *parse_refresh(Parse *p, const RefreshMatViewStmt *refresh);
AstNode *parse_merge(Parse *p, const MergeStmt *merge);
AstNode *parse_truncate(Parse *p, const TruncateStmt *truncate);

/* parse_table.c: columns, constraints, indexes; as ParseConvert where they take a Node. */
AstNode *parse_column_def(Parse *p, const Node *node);
AstNode *parse_constraint(Parse *p, const Node *node);
AstNode *parse_index_key(Parse *p, const Node *node);
AstNode *parse_create_table(Parse *p, const CreateStmt *create);
AstNode *parse_create_table_as(Parse *p, const CreateTableAsStmt *create);
/* SELECT INTO: `into` is what the leftmost SELECT carried. */
AstNode *parse_select_into(Parse *p, const SelectStmt *select, const IntoClause *into);
AstNode *parse_create_index(Parse *p, const IndexStmt *index);
AstNode *parse_create_view(Parse *p, const ViewStmt *view);

/* parse_ddl.c, parse_alter.c, parse_type.c, parse_utility.c: NULL when the statement is not of
 * their family. */
AstNode *parse_ddl_statement(Parse *p, const Node *node);
AstNode *parse_external_statement(Parse *p, const Node *node);
AstNode *parse_define_statement(Parse *p, const Node *node);
AstNode *parse_replication_statement(Parse *p, const void *node);
AstNode *parse_alter_statement(Parse *p, const Node *node);
AstNode *parse_type_statement(Parse *p, const Node *node);
AstNode *parse_policy_statement(Parse *p, const Node *node);
AstNode *parse_routine_statement(Parse *p, const Node *node);
AstNode *parse_utility_statement(Parse *p, const Node *node);
/* SET and RESET, also as part of ALTER DATABASE and ALTER ROLE. */
AstSet *parse_set(Parse *p, const VariableSetStmt *set);

/* parse_alter.c */
AstObject *parse_object(Parse *p, ObjectType type, const Node *node);

/* parse_statement.c */
AstNode *parse_statement(Parse *p, const Node *node);
/* "CREATE RULE" for a statement beyond the tree; never NULL. */
const char *parse_statement_name(const Node *node);
/* False for kinds of objects that the tree has no word for (casts, operator classes ...). */
bool parse_object_type(ObjectType type, AstObjectType *out);
AstNode *parse_unsupported_statement(Parse *p, const char *feature);
AstPartitionKey *parse_partition_key(Parse *p, const PartitionSpec *spec);
AstPartitionBound *parse_partition_bound(Parse *p, const RangeVar *table,
                                         const PartitionBoundSpec *spec);

#endif
