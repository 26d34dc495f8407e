// SPDX-License-Identifier: Apache-2.0
//
// The list of features is filled once, and read by any thread afterwards.
// See feature.h and registry.h.
#include "session/feature/registry.h"

#include "session/session_int.h"

static struct {
    const Feature *all[FEATURES_MAX + 1];
    uint32_t count;
    const CommandDialect *dialect;
    const Erasure *erasure;
} registry;

void feature_register(Feature *feature)
{
    ASSERT(registry.count < FEATURES_MAX);
    feature->slot = registry.count;
    registry.all[registry.count++] = feature;
    declarations_register(feature->declarations);
    if (feature->dialect)
        registry.dialect = feature->dialect;
    if (feature->erasure)
        registry.erasure = feature->erasure;
}

const Feature *feature_at(uint32_t slot)
{
    ASSERT(slot <= registry.count);
    return registry.all[slot];
}

void *session_feature(Session *session, const Feature *feature)
{
    ASSERT(registry.all[feature->slot] == feature && feature->session_bytes > 0);
    if (session->features == NULL)
        session->features = scope_new_array(session->scope, void *, registry.count);
    if (session->features[feature->slot] == NULL)
        session->features[feature->slot] = scope_alloc(session->scope, feature->session_bytes);
    return session->features[feature->slot];
}

void features_notify(Session *session, FeatureEvent event)
{
    for (uint32_t i = 0; session->features && i < registry.count; i++) {
        if (session->features[i] && registry.all[i]->on_event)
            registry.all[i]->on_event(session, session->features[i], event);
    }
}

const HypotheticalIndexes *features_hypothetical_indexes(Session *session, Scope *scope)
{
    HypotheticalIndexes *indexes = scope_new(scope, HypotheticalIndexes);

    for (uint32_t i = 0; session->features && i < registry.count; i++) {
        if (session->features[i] && registry.all[i]->add_hypothetical_indexes)
            registry.all[i]->add_hypothetical_indexes(session, scope, indexes);
    }
    return indexes->count ? indexes : NULL;
}

bool features_bind_to_node(const Session *session)
{
    for (uint32_t i = 0; session->features && i < registry.count; i++) {
        const Feature *feature = registry.all[i];
        if (session->features[i] && feature->binds_to_node &&
            feature->binds_to_node(session->features[i]))
            return true;
    }
    return false;
}

const CommandDialect *features_dialect(void)
{
    ASSERT(registry.dialect != NULL);
    return registry.dialect;
}

const Erasure *features_erasure(void)
{
    ASSERT(registry.erasure != NULL);
    return registry.erasure;
}
