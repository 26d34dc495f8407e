// SPDX-License-Identifier: Apache-2.0
//
// The extension pg_cron, as a package that is part of the program.
// See cron.h.
#include "features/cron/cron_int.h"

static const char script[] =
#include "features/cron/script.def"
    ;

const BuiltInPackage cron_package = {
    CRON_EXTENSION, "default_version = '1.6'\ncomment = 'Job scheduler for PostgreSQL'", script};
