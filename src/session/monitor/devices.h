// SPDX-License-Identifier: Apache-2.0
//
// dbaspot.devices: the compute devices of this process, with their counters. Called for the
// session's views, on its thread.
#ifndef DBASPOT_SESSION_MONITOR_DEVICES_H
#define DBASPOT_SESSION_MONITOR_DEVICES_H

#include "catalog/system_views.h"
#include "session/session.h"

Status devices_write_view(const Session *session, RowWriter *writer);

#endif
