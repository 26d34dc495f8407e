// SPDX-License-Identifier: Apache-2.0
//
// Queues bursts, so that thousands of short requests share a few sessions instead of exhausting
// max_connections. A query holds its slot only until the next tick, so slow ones block nobody.
// While sessions are scarce it keeps the slot, unless no query has ended for some seconds.
#ifndef DBASPOT_HTTP_QUERY_ADMISSION_H
#define DBASPOT_HTTP_QUERY_ADMISSION_H

#include "http/query/query.h"

/* Whether most of max_connections is in use. */
bool admission_is_scarce(const HttpLoop *loop);
/* False: the query waits, and its task runs when it has been admitted. */
bool admission_enter(Query *query);
/* Gives up its slot or its place in the queue, if it has one. */
void admission_leave(Query *query);
void admission_tick(HttpLoop *loop);

#endif
