// SPDX-License-Identifier: Apache-2.0
//
// The feature's table, and what its views share.
// See admin.h.
#include "features/admin/admin_int.h"

#include "commands/security/admin_call.h"
#include "storage/keys/rotation.h"

void admin_write_time(RowWriter *writer, int64_t us)
{
    if (us)
        writer_int(writer, us - EPOCH_2000_US);
    else
        writer_null(writer);
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/admin/admin.def"
#include "catalog/declare/rows.def"
};

Feature admin_feature = {.declarations = declarations};
