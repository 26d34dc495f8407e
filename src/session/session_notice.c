// SPDX-License-Identifier: Apache-2.0
//
// Sends notices and warnings to the client, as far as client_min_messages lets them through. A
// follower holds those of routines until their statement stands, since it may yet run again. The
// session's thread.
#include "base/memory.h"
#include "os/clock.h"
#include "session/route/delegation.h"
#include "session/route/move.h"

#include <stdio.h>

/* A statement with more notices, or with slow ones, moves to the leader, which sends each at once.
 */
#define HELD_BYTES_MAX (64u << 10)
#define HELD_NS_MAX    INT64_C(200000000)

static bool is_shown(const Session *session, NoticeLevel level)
{
    /* client_min_messages' choices: debug5..debug1, log, notice, warning, error. */
    static const int rank[] = {4, 5, 6, 6, 7};

    return session->options.sink.notice &&
           (level == NOTICE_INFO ||
            rank[level] >= settings_int(session->settings, SETTING_CLIENT_MIN_MESSAGES));
}

static void send_notice(Session *session, NoticeLevel level, const Error *notice, bool holds)
{
    const SessionSink *sink = &session->options.sink;
    const char *texts[] = {notice->sqlstate, notice->message, notice->detail, notice->hint};
    StrBuf *held = &session->routing.notices;

    if (!holds && held->len == 0) {
        sink->notice(sink->arg, level, texts[0], texts[1], texts[2], texts[3]);
        return;
    }
    if (held->len == 0)
        session->routing.noticed_ns = clock_mono_ns();
    bytes_put_u8(held, (uint8_t)level);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        bytes_put_str(held, texts[i] ? str_make(texts[i], strlen(texts[i]) + 1) : STR(""));
}

void session_settle_notices(Session *session, Status outcome)
{
    const SessionSink *sink = &session->options.sink;
    ByteReader held = {.rest = strbuf_str(&session->routing.notices)};
    bool stands = outcome != STATUS_MOVE && outcome != STATUS_RETRY &&
                  outcome != STATUS_LOCK_WAIT && outcome != STATUS_TO_POOL;

    while (stands && held.rest.len) {
        NoticeLevel level = (NoticeLevel)bytes_take_u8(&held);
        const char *texts[4];

        for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
            Str text = bytes_take_str(&held);
            texts[i] = text.len ? text.ptr : NULL;
        }
        sink->notice(sink->arg, level, texts[0], texts[1], texts[2], texts[3]);
    }
    strbuf_free(&session->routing.notices);
}

Status nested_notice(Session *session, NoticeLevel level, const Error *notice)
{
    const Routing *routing = &session->routing;

    if (!is_shown(session, level))
        return OK;
    if (nested_need_held_rows(session) != OK)
        return session->ctx.error.status;
    bool holds = session_coordinates(session) && routing->notices.len < HELD_BYTES_MAX &&
                 (!routing->notices.len || clock_mono_ns() - routing->noticed_ns < HELD_NS_MAX);
    Status st = holds ? OK : move_to_leader(session, &session->ctx);
    if (st == OK)
        send_notice(session, level, notice, holds);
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
    if (is_shown(session, level))
        send_notice(session, level, &notice, false);
    mem_free(notice.message);
}
