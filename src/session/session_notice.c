// SPDX-License-Identifier: Apache-2.0
//
// Sends notices and warnings to the client, as far as client_min_messages lets them through. The
// session's thread.
#include "base/memory.h"
#include "session/route/move.h"

#include <stdio.h>

static bool is_shown(const Session *session, NoticeLevel level)
{
    /* client_min_messages' choices: debug5..debug1, log, notice, warning, error. */
    static const int rank[] = {4, 5, 6, 6, 7};

    return session->options.sink.notice &&
           (level == NOTICE_INFO ||
            rank[level] >= settings_int(session->settings, SETTING_CLIENT_MIN_MESSAGES));
}

static void send_notice(const Session *session, NoticeLevel level, const Error *notice)
{
    const SessionSink *sink = &session->options.sink;

    if (is_shown(session, level))
        sink->notice(sink->arg, level, notice->sqlstate, notice->message, notice->detail,
                     notice->hint);
}

Status nested_notice(Session *session, NoticeLevel level, const Error *notice)
{
    Status st = is_shown(session, level) ? move_to_leader(session, &session->ctx) : OK;

    if (st == OK)
        send_notice(session, level, notice);
    return st;
}

void session_notice(Session *session, NoticeLevel level, const char *sqlstate, const char *format,
                    ...)
{
    va_list args;

    va_start(args, format);
    Error notice = {.message = mem_vprintf(format, args)};
    va_end(args);
    snprintf(notice.sqlstate, sizeof notice.sqlstate, "%s", sqlstate);
    send_notice(session, level, &notice);
    mem_free(notice.message);
}
