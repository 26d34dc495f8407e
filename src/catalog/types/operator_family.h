// SPDX-License-Identifier: Apache-2.0
//
// Users' operator families and classes, and their members. A hash class can compute the hash of a
// partition key. No index uses them. The signature of a family or class is its method's oid. Any
// thread.
#ifndef DBASPOT_CATALOG_TYPES_OPERATOR_FAMILY_H
#define DBASPOT_CATALOG_TYPES_OPERATOR_FAMILY_H

#include "catalog/class/class.h"
#include "func/index/opclass.h"

enum { CLASS_AMOP = 2602, CLASS_AMPROC = 2603 };
/* The support function of a hash class that takes a seed. */
enum { HASH_EXTENDED_FUNCTION = 2 };

typedef struct UserOpClass {
    ClassObject head;
    Oid family;
    Oid type;
    Oid storage; /* 0: the type itself */
    bool is_default;
} UserOpClass;

/* A part of the class that was created with it, or else of the family. */
typedef struct FamilyMember {
    ClassObject head;
    Oid family;
    bool is_operator;
    uint32_t number;
    Oid left, right;
    Oid target;      /* the operator or function */
    Oid sort_family; /* of an ordering operator */
} FamilyMember;

static inline Str opfamily_signature(IndexMethod method)
{
    return (Str){(const char *)&index_methods[method].oid, sizeof(Oid)};
}

/* Of a family or a class. */
IndexMethod opfamily_method(const Object *object);
/* The member in the place of `like`: its family, kind, number and types. NULL if there is none. */
const FamilyMember *opfamily_find_member(const Catalog *catalog, const FamilyMember *like);

#endif
