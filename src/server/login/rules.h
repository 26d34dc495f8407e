// SPDX-License-Identifier: Apache-2.0
//
// The authentication rules in force: the server's file, or else those stored in the catalog, or
// else those that the setting `auth` implies. Any thread.
#ifndef DBASPOT_SERVER_LOGIN_RULES_H
#define DBASPOT_SERVER_LOGIN_RULES_H

#include "server/config.h"

/* The rule that a client meets. Stored rules that cannot be read are an error. */
Status rules_find(Ctx *ctx, Scope *scope, const Config *config, Node *node, const HbaClient *client,
                  HbaRule *out);

/* These three are `rules`, `rules_file` and `check_rules` of NodeControl; `arg` is the Server. */
void rules_write_view(void *arg, RowWriter *writer);
Str rules_file_text(void *arg, Scope *scope);
Status rules_check(Ctx *ctx, Str text);

#endif
