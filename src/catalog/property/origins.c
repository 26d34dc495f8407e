// SPDX-License-Identifier: Apache-2.0
//
// See origins.h. The property has two numbers for each column: the position of its relation among
// those that the view reads, from 1, and its attnum there. Positions stay valid when a copy of the
// database gets new oids.
#include "catalog/property/origins.h"

#include <stdlib.h>

#define PROPERTY_ORIGINS "origins"

/* Position 0 has no relation. Types are left out, because some stored views lack them. */
static Oid *relations_read(Scope *scope, const Catalog *catalog, const View *view)
{
    Oid *relations = scope_new_array(scope, Oid, view->sources_count + 1);
    uint32_t count = 1;

    for (uint32_t i = 0; i < view->sources_count; i++) {
        const Object *source = catalog_by_oid(catalog, view->sources[i].oid);
        if (source == NULL || source->kind != OBJECT_TYPE)
            relations[count++] = view->sources[i].oid;
    }
    return relations;
}

void origins_record(Scope *scope, const Catalog *catalog, const View *view, ColumnOrigins origins,
                    Object *holder)
{
    const Oid *relations = relations_read(scope, catalog, view);
    StrBuf *text = scope_new(scope, StrBuf);

    strbuf_init_in(text, scope);
    for (uint32_t i = 0; i < origins.count; i++) {
        uint32_t position = origins.relations[i] ? view->sources_count : 0;

        while (position > 0 && relations[position] != origins.relations[i])
            position--;
        strbuf_printf(text, " %u %d", position, position ? origins.attnums[i] : 0);
    }
    property_set(scope, holder, "",
                 (Property){PROPERTY_ORIGINS, origins.count ? strbuf_c(text) : NULL});
}

const char *origins_node_tree(Scope *scope, const Catalog *catalog, const View *view,
                              const Object *holder)
{
    const char *at = property_get(holder, PROPERTY_ORIGINS);

    if (at == NULL)
        return NULL;
    const Oid *relations = relations_read(scope, catalog, view);
    StrBuf *tree = scope_new(scope, StrBuf);

    strbuf_init_in(tree, scope);
    strbuf_append_c(tree, "({QUERY :commandType 1 :targetList (");
    for (int number = 1; *at == ' '; number++) {
        char *end;
        unsigned long position = strtoul(at + 1, &end, 10);
        long attnum = strtol(end, &end, 10);

        strbuf_printf(tree,
                      "%s{TARGETENTRY :resno %d :resorigtbl %u :resorigcol %ld :resjunk false}",
                      number > 1 ? " " : "", number,
                      position <= view->sources_count ? relations[position] : OID_INVALID, attnum);
        at = end;
    }
    strbuf_append_c(tree, ")})");
    return strbuf_c(tree);
}
