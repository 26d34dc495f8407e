// SPDX-License-Identifier: Apache-2.0
//
// Where a node keeps the figures that monitor/cluster_figures.h adds up.
// Any thread.
#ifndef DBASPOT_SESSION_MONITOR_FIGURES_H
#define DBASPOT_SESSION_MONITOR_FIGURES_H

#include "monitor/cluster_figures.h"
#include "session/session_int.h"

static inline FigureSources node_figures(Node *node)
{
    return (FigureSources){
        .txns = atomic_load(&node->txns), .statements = node->statements, .usage = node->usage};
}

/* At eventual consistency, a session addresses only the node that it is connected to. */
static inline FigureSources session_figures(const Session *session)
{
    FigureSources sources = node_figures(session->node);

    sources.is_alone = settings_int(session->settings, SETTING_CONSISTENCY) == EVENTUAL;
    return sources;
}

#endif
