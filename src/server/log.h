// SPDX-License-Identifier: Apache-2.0
//
// The server's log: one line a record, as text or as a JSON object with the keys of PostgreSQL's
// jsonlog, to a file or to whoever started the server. Any thread; lines are never mixed.
#ifndef DBASPOT_SERVER_LOG_H
#define DBASPOT_SERVER_LOG_H

#include "base/settings.h"

/* log_min_messages' choices, in that order. */
typedef enum LogLevel {
    LOG_LEVEL_DEBUG,
    LOG_LEVEL_INFO,
    LOG_LEVEL_NOTICE,
    LOG_LEVEL_WARNING,
    LOG_LEVEL_ERROR,
    LOG_LEVEL_LOG,
    LOG_LEVEL_FATAL,
} LogLevel;

typedef struct Log Log;

/* All texts may be absent. */
typedef struct LogRecord {
    LogLevel level;
    const char *message;
    const char *sqlstate;
    const char *detail;
    const char *hint;
    Str statement;
    Str plan;    /* as EXPLAIN has it */
    int32_t pid; /* of the connection; 0: the server speaks */
    Str user;
    Str database;
    Str client;
    bool is_shareable; /* its message quotes no row, statement or secret */
} LogRecord;

/* `write` gets whole lines while no file is set. */
Log *log_new(void (*write)(void *arg, Str line), void *arg);
void log_free(Log *log);
/* Takes over format, level and file; opens the file anew, as whoever has moved it away expects.
   E_… of the file: the log stays as it was. */
Status log_configure(Ctx *ctx, Log *log, const Settings *settings);
/* Cheap: ask before a message is made. */
bool log_wants(const Log *log, LogLevel level);
void log_write(Log *log, const LogRecord *record);
/* The latest shareable messages, and the SQLSTATEs of other records that point to a fault of the
   server or its machine; the oldest first. The visitor must not log. */
void log_each_recent(Log *log,
                     void (*visit)(void *arg, int64_t time_us, const char *level,
                                   const char *message),
                     void *arg);

#endif
