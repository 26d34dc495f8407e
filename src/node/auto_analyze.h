// SPDX-License-Identifier: Apache-2.0
//
// Statistics that keep themselves fresh: a thread of the node looks now and then which tables have
// changed much since they were analysed, and analyses them, one after the other.
#ifndef DBASPOT_API_AUTO_ANALYZE_H
#define DBASPOT_API_AUTO_ANALYZE_H

#include "session/session.h"

typedef struct AutoAnalyze AutoAnalyze;

/* REQUIRES: the node is open. */
Status auto_analyze_start(Ctx *ctx, Node *node, AutoAnalyze **out);
/* Ends what it is doing. NULL is left alone. */
void auto_analyze_stop(AutoAnalyze *keeper);

#endif
