// SPDX-License-Identifier: Apache-2.0
//
// The points at which the session calls the registered features. Private to this layer.
// The session's thread.
#ifndef DBASPOT_SESSION_FEATURE_REGISTRY_H
#define DBASPOT_SESSION_FEATURE_REGISTRY_H

#include "session/feature/feature.h"

void features_notify(Session *session, FeatureEvent event);
bool features_bind_to_node(const Session *session);
/* NULL if the session has none. */
const HypotheticalIndexes *features_hypothetical_indexes(Session *session, Scope *scope);
const CommandDialect *features_dialect(void);
const Erasure *features_erasure(void);

#endif
