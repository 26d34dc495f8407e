// SPDX-License-Identifier: Apache-2.0
//
// ALTER SYSTEM, and the file in the data directory that keeps its values. The file belongs to one
// server, and is read when that starts or reloads. Any thread.
#ifndef DBASPOT_SESSION_SYSTEM_STORED_SETTINGS_H
#define DBASPOT_SESSION_SYSTEM_STORED_SETTINGS_H

#include "session/session.h"
#include "sql/ast.h"

/* Sets the values that are stored in the settings' data directory. */
Status stored_settings_load(Ctx *ctx, Settings *settings);
/* The session's thread, which may block. */
Status session_alter_system(Session *session, const AstAlterSystem *ast);

#endif
