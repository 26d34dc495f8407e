// SPDX-License-Identifier: Apache-2.0
//
// Numbers in names are hexadecimal and of a fixed width, so a listing has them in order.
// See names.h.
#include "bucket/format/names.h"

#include <inttypes.h>
#include <stdio.h>

#define GROUP_DIGITS  8
#define EPOCH_DIGITS  8
#define NUMBER_DIGITS 16

const char *folder_name(Folder folder)
{
    static const char *const names[FOLDERS_COUNT] = {[FOLDER_OBJECTS] = "objects",
                                                     [FOLDER_LOG] = "log",
                                                     [FOLDER_HEADS] = "heads",
                                                     [FOLDER_ICEBERG] = "iceberg",
                                                     [FOLDER_LEGAL_HOLDS] = "legal_holds"};

    return names[folder];
}

StoreKey key_of_group(Folder folder, uint32_t group)
{
    StoreKey key;

    snprintf(key.text, sizeof key.text, "%s/%08" PRIx32, folder_name(folder), group);
    return key;
}

StoreKey key_of_object(Folder folder, ObjectId id, const char *suffix)
{
    StoreKey key;

    snprintf(key.text, sizeof key.text, "%s/%08" PRIx32 "/%08" PRIx32 "-%016" PRIx64 "%s",
             folder_name(folder), id.group, id.epoch, id.number, suffix);
    return key;
}

/* Takes the separator and then exactly so many digits. */
static bool take_number(const char **at, char separator, size_t digits, uint64_t *out)
{
    static const char alphabet[] = "0123456789abcdef";

    if (**at != separator || strspn(*at + 1, alphabet) != digits)
        return false;
    *out = 0;
    for (size_t i = 1; i <= digits; i++)
        *out = *out << 4 | (uint64_t)(strchr(alphabet, (*at)[i]) - alphabet);
    *at += 1 + digits;
    return true;
}

bool key_parse(Folder folder, const char *key, ObjectId *out)
{
    size_t length = strlen(folder_name(folder));
    uint64_t group, epoch, number;

    if (strncmp(key, folder_name(folder), length) != 0)
        return false;
    key += length;
    if (!take_number(&key, '/', GROUP_DIGITS, &group) || (*key && *key != '/' && *key != '.'))
        return false;
    *out = (ObjectId){.group = (uint32_t)group};
    if (take_number(&key, '/', EPOCH_DIGITS, &epoch) &&
        take_number(&key, '-', NUMBER_DIGITS, &number))
        *out = (ObjectId){(uint32_t)group, (uint32_t)epoch, number};
    return true;
}

void object_id_put(StrBuf *out, ObjectId id)
{
    bytes_put_u32(out, id.group);
    bytes_put_u32(out, id.epoch);
    bytes_put_u64(out, id.number);
}

ObjectId object_id_take(ByteReader *reader)
{
    ObjectId id;

    id.group = bytes_take_u32(reader);
    id.epoch = bytes_take_u32(reader);
    id.number = bytes_take_u64(reader);
    return id;
}
