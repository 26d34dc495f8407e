// SPDX-License-Identifier: Apache-2.0
//
// DDL common to all object classes (catalog/class/class.h). A class supplies its CREATE statement,
// which ends in ddl_class_put, and a ClassCommands. One thread.
#ifndef DBASPOT_COMMANDS_CLASS_CLASS_DDL_H
#define DBASPOT_COMMANDS_CLASS_CLASS_DDL_H

#include "catalog/class/class.h"
#include "commands/ddl_int.h"

#define AST_OBJ_BIT(type) (UINT64_C(1) << (type))

typedef struct ClassCommands {
    uint64_t types; /* AST_OBJ_BIT of the object types by which statements name the class */
    /* Raises an error if there is no such object. NULL: the name is looked up. */
    Status (*find)(Ddl *d, AstObjectType type, const AstObject *name, const Object **out);
    /* "function f(integer)". NULL: the noun and the name. */
    const char *(*describe)(Ddl *d, const Object *object);
    /* Whether GRANT ... ON ALL `type` IN SCHEMA covers the object. NULL: always. */
    bool (*is_type)(const Object *object, AstObjectType type);
    /* Raises the error for an object whose identity is taken. NULL: 42710. */
    Status (*duplicate)(Ddl *d, const Object *existing);
    /* Runs before the object is removed. May be NULL. */
    Status (*on_drop)(Ddl *d, const Object *object);
    /* Locks and stores an object that is kept outside the catalog. NULL for all others. */
    Status (*put)(Ddl *d, const ClassObject *object);
} ClassCommands;
#define OBJECT_CLASS(kind, number, descriptor, commands) extern const ClassCommands commands;
#include "catalog/class/classes.def"
#undef OBJECT_CLASS

/* NULL for the kinds that are not in classes.def. */
const ClassCommands *ddl_class_commands(ObjectKind kind);
/* The class that statements mean by `type`; 0 if there is none. */
ObjectKind ddl_class_kind(AstObjectType type);
/* Finds an object without checking privileges on it. missing_ok: NULL and a notice if absent. */
Status ddl_class_find(Ddl *d, AstObjectType type, const AstObject *name, bool missing_ok,
                      const Object **out);
/* Finds and locks an object that the current role owns. */
Status ddl_class_open(Ddl *d, AstObjectType type, const AstObject *name, const Object **out);
/* Locks the object and its parent exclusively and returns its current form. */
Status ddl_class_lock(Ddl *d, const Object **object);
/* The head of a new part of `parent`. The caller has checked privileges. */
ClassObject ddl_class_new_part(Ddl *d, ObjectKind kind, const Object *parent, Str name);
/* Stores a new or changed object and locks what it depends on. Unless a superuser creates it, an
 * object outside schemas needs ddl_permit. */
Status ddl_class_put(Ddl *d, const ClassObject *object);
/* Invalidates the plans that use the object's parent. */
Status ddl_class_touch_parent(Ddl *d, const ClassObject *object);

#endif
