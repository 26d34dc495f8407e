// SPDX-License-Identifier: Apache-2.0
//
// Damage and full disks, from wherever they are met to the operator. The code that meets one knows
// only a path, so incidents are kept for each watched directory and found by their paths. A path
// outside all watched directories is ignored. node/damage.c reports and ends them. Any thread.
#ifndef DBASPOT_OS_INCIDENT_H
#define DBASPOT_OS_INCIDENT_H

#include "base/str.h"

typedef enum IncidentKind {
    INCIDENT_DAMAGED_FILE,  /* each occurrence counts as a checksum failure */
    INCIDENT_DAMAGED_INDEX, /* its path is INCIDENT_INDEX_PATH */
    INCIDENT_DISK_FULL,     /* a watched directory has one, under its own path */
    INCIDENT_NOTICE,        /* it is reported once, and does not last */
} IncidentKind;

/* From the data directory and the index's relation. No such file exists. */
#define INCIDENT_INDEX_PATH "%s/index/%u"

typedef struct Incident {
    IncidentKind kind;
    const char *path, *message;
    int64_t last_ns; /* when it last occurred, by clock_mono_ns */
    bool is_confirmed, has_ended;
} Incident;

typedef struct IncidentWatch IncidentWatch;

/* A directory inside a watched one shares that one's incidents, which therefore outlast it. */
IncidentWatch *incidents_watch(const char *dir);
/* NULL allowed. */
void incidents_unwatch(IncidentWatch *watch);

/* Begins an incident, or repeats the one of that kind and path. */
void incident_note(IncidentKind kind, const char *path, const char *message);
void incident_end(IncidentKind kind, const char *path);
/* A damaged file has been read again, and is still damaged. `needs_repair`: a new copy of its
   database would mend it. */
void incident_confirm(const char *path, bool needs_repair);

/* Whether it is about the database in `dir`, rather than about its Raft log or one of its sets. */
bool incident_is_own(const Incident *incident, const char *dir);
/* These two are about such incidents. */
bool incidents_need_repair(const char *dir);
void incidents_end_damage(const char *dir);

/* Copies the incidents in and below `dir` that have not ended, and returns their number. */
uint32_t incidents_list(Scope *scope, const char *dir, Incident **out);
/* The oldest beginning or end that has not been taken yet. False: there is none. */
bool incidents_take_news(Scope *scope, const char *dir, Incident *out);

typedef struct ChecksumFailures {
    uint64_t count;
    int64_t last_us; /* since 1970; 0: never */
} ChecksumFailures;

/* Since the outermost watch of `dir` began. NULL allowed. */
ChecksumFailures incidents_checksum_failures(const char *dir);

/* As in dbaspot.problems. The summary names no file or table, so every role may see it. */
const char *incident_kind_summary(IncidentKind kind);
const char *incident_kind_name(IncidentKind kind);

#endif
