// SPDX-License-Identifier: Apache-2.0
//
// Records become lines outside the mutex; only the write is inside. A file is appended to at a
// position of our own: nobody else writes there. See log.h.
#include "server/log.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/file.h"
#include "os/thread.h"
#include "types/datetime.h"
#include "types/json.h"

#include <stdio.h>

/* 2000-01-01 in microseconds since 1970. */
/* Of a statement's text. */
#define STATEMENT_BYTES_MAX ((size_t)8 << 10)

/* The choices of log_format. */
enum { FORMAT_TEXT, FORMAT_JSON, FORMAT_ECS };

#define RECENT_MAX 1000u

typedef struct RecentLine {
    int64_t time_us;
    LogLevel level;
    char *message;
} RecentLine;

struct Log {
    void (*write)(void *arg, Str line);
    void *arg;
    _Atomic int level;
    _Atomic int format;
    Mutex mutex; /* guards the rest */
    File *file;
    uint64_t at;
    uint64_t recent_count; /* ever added */
    RecentLine recent[RECENT_MAX];
};

static const char *const level_names[] = {"DEBUG", "INFO", "NOTICE", "WARNING",
                                          "ERROR", "LOG",  "FATAL"};

Log *log_new(void (*write)(void *arg, Str line), void *arg)
{
    Log *log = mem_alloc_zero(sizeof *log);

    log->write = write;
    log->arg = arg;
    mutex_init(&log->mutex);
    return log;
}

void log_free(Log *log)
{
    for (uint32_t i = 0; i < RECENT_MAX; i++)
        mem_free(log->recent[i].message);
    file_close(log->file);
    mutex_free(&log->mutex);
    mem_free(log);
}

Status log_configure(Ctx *ctx, Log *log, const Settings *settings)
{
    Status st = OK;
    Str path = settings_string(settings, SETTING_LOG_FILE);
    File *file = NULL;
    uint64_t at = 0;

    if (path.len) {
        TRY(file_open(ctx, files_os(), path.ptr, FILE_WRITE | FILE_CREATE, &file));
        TRY(file_size(ctx, file, &at));
    }
    atomic_store(&log->level, (int)settings_int(settings, SETTING_LOG_MIN_MESSAGES));
    atomic_store(&log->format, (int)settings_int(settings, SETTING_LOG_FORMAT));
    mutex_lock(&log->mutex);
    crash_set_log_file(path);
    File *old = log->file;
    log->file = file;
    log->at = at;
    mutex_unlock(&log->mutex);
    file = old;
done:
    file_close(file);
    return st;
}

bool log_wants(const Log *log, LogLevel level)
{
    return (int)level >= atomic_load_explicit(&log->level, memory_order_relaxed);
}

// --- lines --------------------------------------------------------------------------------------

static void append_time_as(StrBuf *out, char separator, const char *zone)
{
    int64_t now_us = clock_wall_us() - EPOCH_2000_US;
    char text[40];
    DateTime t;

    timestamp_split(now_us, &t);
    snprintf(text, sizeof text, "%04d-%02d-%02d%c%02d:%02d:%02d.%03d%s", (int)t.year, (int)t.month,
             (int)t.day, separator, (int)t.hour, (int)t.minute, (int)t.second, (int)(t.us / 1000),
             zone);
    strbuf_append_c(out, text);
}

static void append_time(StrBuf *out)
{
    append_time_as(out, ' ', " UTC");
}

/* A record is one line: what would end it is a blank. */
static void append_plain(StrBuf *out, Str text)
{
    for (size_t i = 0; i < text.len; i++)
        strbuf_append_char(out, (unsigned char)text.ptr[i] < ' ' ? ' ' : text.ptr[i]);
}

static void append_part(StrBuf *out, const char *label, Str text)
{
    if (text.len == 0)
        return;
    strbuf_append_c(out, label);
    append_plain(out, text);
}

static void append_text(StrBuf *out, const LogRecord *record)
{
    append_time(out);
    if (record->pid) {
        strbuf_printf(out, " [%d] ", record->pid);
        append_plain(out, record->user);
        strbuf_append_char(out, '@');
        append_plain(out, record->database);
        append_part(out, " from ", record->client);
    }
    strbuf_printf(out, " %s:  ", level_names[record->level]);
    append_plain(out, str_from(record->message));
    append_part(out, "  SQLSTATE: ", str_from(record->sqlstate));
    append_part(out, "  DETAIL: ", str_from(record->detail));
    append_part(out, "  HINT: ", str_from(record->hint));
    append_part(out, "  STATEMENT: ", record->statement);
    append_part(out, "  PLAN: ", record->plan);
}

static void append_field(StrBuf *out, const char *key, Str value)
{
    if (value.len == 0)
        return;
    strbuf_printf(out, ",\"%s\":\"", key);
    /* JSON must be UTF-8, but a client's names need not be, and a statement may have been cut. */
    for (size_t bad_at = 0; !str_utf8_valid(value, &bad_at);) {
        json_append_escaped(out, str_make(value.ptr, bad_at));
        strbuf_append_c(out, "\xef\xbf\xbd");
        value = str_make(value.ptr + bad_at + 1, value.len - bad_at - 1);
    }
    json_append_escaped(out, value);
    strbuf_append_char(out, '"');
}

static void append_json(StrBuf *out, const LogRecord *record)
{
    strbuf_append_c(out, "{\"timestamp\":\"");
    append_time(out);
    strbuf_append_char(out, '"');
    append_field(out, "user", record->user);
    append_field(out, "dbname", record->database);
    if (record->pid)
        strbuf_printf(out, ",\"pid\":%d", record->pid);
    append_field(out, "remote_host", record->client);
    append_field(out, "error_severity", str_from(level_names[record->level]));
    append_field(out, "state_code", str_from(record->sqlstate));
    append_field(out, "message", str_from(record->message));
    append_field(out, "detail", str_from(record->detail));
    append_field(out, "hint", str_from(record->hint));
    append_field(out, "statement", record->statement);
    append_field(out, "plan", record->plan);
    strbuf_append_char(out, '}');
}

/* What the Elastic Common Schema has no field for goes under "dbaspot". */
static void append_ecs(StrBuf *out, const LogRecord *record)
{
    strbuf_append_c(out, "{\"@timestamp\":\"");
    append_time_as(out, 'T', "Z\"");
    append_field(
        out, "log.level",
        str_from(level_names[record->level == LOG_LEVEL_LOG ? LOG_LEVEL_INFO : record->level]));
    append_field(out, "ecs.version", STR("8.11.0"));
    append_field(out, "service.name", STR("dbaspot"));
    append_field(out, "message", str_from(record->message));
    append_field(out, "user.name", record->user);
    append_field(out, "client.address", record->client);
    append_field(out, "error.code", str_from(record->sqlstate));
    if (record->pid)
        strbuf_printf(out, ",\"dbaspot.pid\":%d", record->pid);
    append_field(out, "dbaspot.database", record->database);
    append_field(out, "dbaspot.detail", str_from(record->detail));
    append_field(out, "dbaspot.hint", str_from(record->hint));
    append_field(out, "dbaspot.statement", record->statement);
    append_field(out, "dbaspot.plan", record->plan);
    strbuf_append_char(out, '}');
}

/* A file that cannot be written has nobody to be told to: the line is lost. */
static void write_line(Log *log, Str line)
{
    Ctx ctx;

    ctx_init(&ctx);
    mutex_lock(&log->mutex);
    if (log->file == NULL) {
        if (log->write)
            log->write(log->arg, line);
    } else if (file_write(&ctx, log->file, line.ptr, line.len, log->at) == OK) {
        log->at += line.len;
    }
    mutex_unlock(&log->mutex);
    ctx_free(&ctx);
}

static void remember(Log *log, const LogRecord *record)
{
    static const char *const fault_classes[] = {"53", "58", "XX"};
    char *message = NULL;
    size_t bytes;

    if (record->is_shareable) {
        if (str_utf8_valid(str_from(record->message), &bytes))
            bytes = strlen(record->message);
        message = mem_printf("%.*s", (int)bytes, record->message);
    }
    for (size_t i = 0; !message && record->sqlstate && i < ARRAY_COUNT(fault_classes); i++) {
        if (strncmp(record->sqlstate, fault_classes[i], 2) == 0)
            message =
                mem_printf("an error with SQLSTATE %s, whose text is left out", record->sqlstate);
    }
    if (!message)
        return;
    mutex_lock(&log->mutex);
    RecentLine *line = &log->recent[log->recent_count++ % RECENT_MAX];
    mem_free(line->message);
    *line = (RecentLine){clock_wall_us(), record->level, message};
    mutex_unlock(&log->mutex);
}

void log_each_recent(Log *log,
                     void (*visit)(void *arg, int64_t time_us, const char *level,
                                   const char *message),
                     void *arg)
{
    mutex_lock(&log->mutex);
    for (uint64_t i = log->recent_count - MIN(log->recent_count, RECENT_MAX); i < log->recent_count;
         i++) {
        const RecentLine *line = &log->recent[i % RECENT_MAX];

        visit(arg, line->time_us, level_names[line->level], line->message);
    }
    mutex_unlock(&log->mutex);
}

void log_write(Log *log, const LogRecord *record)
{
    LogRecord copy = *record;
    size_t bad_at;
    StrBuf line;

    if (!log_wants(log, record->level))
        return;
    remember(log, record);
    copy.statement.len = MIN(copy.statement.len, STATEMENT_BYTES_MAX);
    if (!str_utf8_valid(copy.statement, &bad_at))
        copy.statement.len = bad_at;
    strbuf_init(&line);
    int format = atomic_load(&log->format);
    if (format == FORMAT_ECS)
        append_ecs(&line, &copy);
    else if (format == FORMAT_JSON)
        append_json(&line, &copy);
    else
        append_text(&line, &copy);
    strbuf_append_char(&line, '\n');
    write_line(log, strbuf_str(&line));
    strbuf_free(&line);
}
