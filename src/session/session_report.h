// SPDX-License-Identifier: Apache-2.0
//
// Who may see a setting, and what the client has been told of the reported ones. Private to this
// layer; one thread at a time.
#ifndef DBASPOT_SESSION_SESSION_REPORT_H
#define DBASPOT_SESSION_SESSION_REPORT_H

#include "session/session.h"

typedef struct SettingReports {
    bool stale;  /* a setting may have changed since the last report */
    StrBuf sent; /* the reported values in table order, each with its terminator */
} SettingReports;

/* 42501 if the name is a setting that the current role may not see. */
Status session_check_show(const Session *session, Ctx *ctx, Str name);

#endif
