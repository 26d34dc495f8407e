// SPDX-License-Identifier: Apache-2.0
//
// Goes through the search path as the binder does, so a user's relation hides a system view that
// comes later in it. See system_name.h.
#include "commands/introspect/system_name.h"

#include "commands/introspect/describe_int.h"

const SystemView *system_name_resolve(const BindEnv *env, const AstName *name)
{
    if (name->schema.ptr)
        return describe_find_relation(env, name) ? NULL
                                                 : system_view_find(name->schema, name->name);
    for (uint32_t i = 0; i < env->search_path_count; i++) {
        const Object *schema = catalog_by_oid(env->catalog, env->search_path[i]);

        if (catalog_relation(env->catalog, env->search_path[i], name->name))
            return NULL;
        const SystemView *view = schema ? system_view_find(schema->name, name->name) : NULL;
        if (view)
            return view;
    }
    return NULL;
}
