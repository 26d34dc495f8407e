// SPDX-License-Identifier: Apache-2.0
//
// A list of watches under one mutex, each with a bounded array of incidents. An incident is removed
// once its end has been taken as news. See incident.h.
#include "os/incident.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/thread.h"

/* Further ones are only counted. */
#define INCIDENTS_MAX 64u

typedef struct KeptIncident {
    IncidentKind kind;
    char *path, *message;
    int64_t last_ns;
    bool is_taken, is_confirmed, needs_repair, has_ended;
} KeptIncident;

struct IncidentWatch {
    IncidentWatch *next;
    char *dir;
    uint32_t references, count;
    ChecksumFailures failures;
    KeptIncident all[INCIDENTS_MAX];
};

static Mutex mutex = MUTEX_INIT;
static IncidentWatch *watches;

const char *incident_kind_summary(IncidentKind kind)
{
    static const char *const summaries[] = {
        [INCIDENT_DAMAGED_FILE] = "a file is damaged",
        [INCIDENT_DAMAGED_INDEX] = "an index differs from its table",
        [INCIDENT_DISK_FULL] = "the disk has no space for a write",
        [INCIDENT_NOTICE] = ""};

    return summaries[kind];
}

const char *incident_kind_name(IncidentKind kind)
{
    static const char *const names[] = {[INCIDENT_DAMAGED_FILE] = "damaged_file",
                                        [INCIDENT_DAMAGED_INDEX] = "damaged_index",
                                        [INCIDENT_DISK_FULL] = "disk_full",
                                        [INCIDENT_NOTICE] = "notice"};

    return names[kind];
}

static bool is_within(const char *path, const char *dir)
{
    size_t length = strlen(dir);

    return strncmp(path, dir, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

static IncidentWatch *find_watch_locked(const char *path)
{
    IncidentWatch *watch = watches;

    while (watch && !is_within(path, watch->dir))
        watch = watch->next;
    return watch;
}

IncidentWatch *incidents_watch(const char *dir)
{
    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(dir);
    if (!watch) {
        IncidentWatch **end = &watches;

        while (*end) /* so that no earlier watch loses its paths to this one */
            end = &(*end)->next;
        watch = *end = mem_alloc_zero(sizeof *watch);
        watch->dir = mem_strdup(dir);
    }
    watch->references++;
    mutex_unlock(&mutex);
    return watch;
}

static void remove_locked(IncidentWatch *watch, KeptIncident *kept)
{
    mem_free(kept->path);
    mem_free(kept->message);
    watch->count--;
    memmove(kept, kept + 1, (size_t)(watch->all + watch->count - kept) * sizeof *kept);
}

void incidents_unwatch(IncidentWatch *watch)
{
    if (!watch)
        return;
    mutex_lock(&mutex);
    if (--watch->references == 0) {
        IncidentWatch **at = &watches;

        while (*at != watch)
            at = &(*at)->next;
        *at = watch->next;
        while (watch->count)
            remove_locked(watch, watch->all);
        mem_free(watch->dir);
        mem_free(watch);
    }
    mutex_unlock(&mutex);
}

static KeptIncident *find_locked(IncidentWatch *watch, IncidentKind kind, const char *path)
{
    for (KeptIncident *kept = watch->all; kept < watch->all + watch->count; kept++) {
        if (kept->kind == kind && !kept->has_ended && strcmp(kept->path, path) == 0)
            return kept;
    }
    return NULL;
}

/* A message may quote damaged bytes, and ends up in text columns. */
static char *copy_text(const char *text)
{
    char *copy = mem_strdup(text);
    size_t bad_at;

    while (!str_utf8_valid(str_from(copy), &bad_at))
        copy[bad_at] = '?';
    return copy;
}

static void note_locked(IncidentWatch *watch, IncidentKind kind, const char *path,
                        const char *message)
{
    KeptIncident *kept = find_locked(watch, kind, path);

    if (kind == INCIDENT_DAMAGED_FILE)
        watch->failures = (ChecksumFailures){watch->failures.count + 1, clock_wall_us()};
    if (!kept && watch->count < INCIDENTS_MAX) {
        kept = &watch->all[watch->count++];
        *kept =
            (KeptIncident){.kind = kind, .path = mem_strdup(path), .message = copy_text(message)};
    }
    if (kept)
        kept->last_ns = clock_mono_ns();
}

void incident_note(IncidentKind kind, const char *path, const char *message)
{
    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(path);
    if (watch)
        note_locked(watch, kind, kind == INCIDENT_DISK_FULL ? watch->dir : path, message);
    mutex_unlock(&mutex);
}

void incident_end(IncidentKind kind, const char *path)
{
    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(path);
    KeptIncident *kept = watch ? find_locked(watch, kind, path) : NULL;
    if (kept)
        kept->has_ended = true;
    mutex_unlock(&mutex);
}

void incident_confirm(const char *path, bool needs_repair)
{
    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(path);
    KeptIncident *kept = watch ? find_locked(watch, INCIDENT_DAMAGED_FILE, path) : NULL;
    if (kept) {
        kept->is_confirmed = true;
        kept->needs_repair = needs_repair;
    }
    mutex_unlock(&mutex);
}

/* A database's files lie at most one folder below its directory. */
static bool is_own(const char *path, const char *dir)
{
    uint32_t depth = 0;

    if (!is_within(path, dir))
        return false;
    for (const char *at = path + strlen(dir); *at; at++)
        depth += *at == '/';
    return depth <= 2;
}

bool incident_is_own(const Incident *incident, const char *dir)
{
    return is_own(incident->path, dir);
}

bool incidents_need_repair(const char *dir)
{
    bool needs = false;

    mutex_lock(&mutex);
    const IncidentWatch *watch = find_watch_locked(dir);
    for (uint32_t i = 0; watch && i < watch->count; i++) {
        const KeptIncident *kept = &watch->all[i];

        needs |= kept->needs_repair && !kept->has_ended && is_own(kept->path, dir);
    }
    mutex_unlock(&mutex);
    return needs;
}

void incidents_end_damage(const char *dir)
{
    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(dir);
    for (uint32_t i = 0; watch && i < watch->count; i++) {
        KeptIncident *kept = &watch->all[i];

        kept->has_ended |= kept->kind == INCIDENT_DAMAGED_FILE && is_own(kept->path, dir);
    }
    mutex_unlock(&mutex);
}

static Incident copy_out(Scope *scope, const KeptIncident *kept)
{
    return (Incident){.kind = kept->kind,
                      .path = scope_strdup(scope, kept->path),
                      .message = scope_strdup(scope, kept->message),
                      .last_ns = kept->last_ns,
                      .is_confirmed = kept->is_confirmed};
}

uint32_t incidents_list(Scope *scope, const char *dir, Incident **out)
{
    uint32_t count = 0;

    mutex_lock(&mutex);
    const IncidentWatch *watch = find_watch_locked(dir);
    *out = scope_new_array(scope, Incident, watch ? watch->count + 1 : 1);
    for (uint32_t i = 0; watch && i < watch->count; i++) {
        const KeptIncident *kept = &watch->all[i];

        if (kept->kind != INCIDENT_NOTICE && !kept->has_ended && is_within(kept->path, dir))
            (*out)[count++] = copy_out(scope, kept);
    }
    mutex_unlock(&mutex);
    return count;
}

bool incidents_take_news(Scope *scope, const char *dir, Incident *out)
{
    bool found = false;

    mutex_lock(&mutex);
    IncidentWatch *watch = find_watch_locked(dir);
    for (uint32_t i = 0; watch && i < watch->count && !found; i++) {
        KeptIncident *kept = &watch->all[i];

        found = (!kept->is_taken || kept->has_ended) && is_within(kept->path, dir);
        if (!found)
            continue;
        *out = copy_out(scope, kept);
        out->has_ended = kept->is_taken;
        kept->is_taken = true;
        if (out->has_ended || kept->kind == INCIDENT_NOTICE)
            remove_locked(watch, kept);
    }
    mutex_unlock(&mutex);
    return found;
}

ChecksumFailures incidents_checksum_failures(const char *dir)
{
    mutex_lock(&mutex);
    const IncidentWatch *watch = dir ? find_watch_locked(dir) : NULL;
    ChecksumFailures failures = watch ? watch->failures : (ChecksumFailures){0};
    mutex_unlock(&mutex);
    return failures;
}
