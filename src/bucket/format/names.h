// SPDX-License-Identifier: Apache-2.0
//
// The names of everything in an object store. They are made from numbers that only rise, so none
// is ever reused (OBJ-1). Plain data.
#ifndef DBASPOT_BUCKET_FORMAT_NAMES_H
#define DBASPOT_BUCKET_FORMAT_NAMES_H

#include "base/bytes.h"

#define ROOT_NAME      "root"
#define PROBE_NAME     "probe"
#define USAGE_FOLDER   "usage"
#define TENANTS_FOLDER "tenants"
#define COPIES_FOLDER  "copies"
/* Of an object that lists the objects which its namesake needs. */
#define NAMES_SUFFIX   ".names"
/* After the name of an epoch's first object: an empty one that reserves the epoch (OBJ-1). */
#define EPOCH_SUFFIX   ".epoch"
#define OBJECT_ID_SIZE 16u

/* The folders whose contents belong to one group each, as FOLDER/GROUP or FOLDER/GROUP/NAME. They
   are deleted with the group. */
typedef enum Folder {
    FOLDER_OBJECTS,
    FOLDER_LOG,
    FOLDER_HEADS,
    FOLDER_ICEBERG,
    FOLDER_LEGAL_HOLDS,
    FOLDERS_COUNT
} Folder;

/* The numbers are part of the format. */
typedef enum PinKind { PIN_ICEBERG, PINS_COUNT } PinKind;

/* Of a file, a checkpoint or a segment. The epoch 0 means none. */
typedef struct ObjectId {
    uint32_t group, epoch;
    uint64_t number;
} ObjectId;
static_assert(sizeof(ObjectId) == OBJECT_ID_SIZE, "it has no padding, so it can be a key");

/* Relative to the store's location. */
typedef struct StoreKey {
    char text[64];
} StoreKey;

const char *folder_name(Folder folder);
/* FOLDER/GROUP, without a final slash. */
StoreKey key_of_group(Folder folder, uint32_t group);
/* FOLDER/GROUP/EPOCH-NUMBER, and the suffix. */
StoreKey key_of_object(Folder folder, ObjectId id, const char *suffix);
/* False: it is not in a group's part of the folder. out->epoch is 0 if it names no object. Anything
   may follow an object's name. */
bool key_parse(Folder folder, const char *key, ObjectId *out);

static inline Str object_id_key(const ObjectId *id)
{
    return str_make((const char *)id, sizeof *id);
}

/* The order in which one group's objects were written. */
static inline bool object_id_precedes(ObjectId a, ObjectId b)
{
    return a.epoch != b.epoch ? a.epoch < b.epoch : a.number < b.number;
}

void object_id_put(StrBuf *out, ObjectId id);
ObjectId object_id_take(ByteReader *reader);

#endif
