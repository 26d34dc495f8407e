// SPDX-License-Identifier: Apache-2.0
//
// Optional settings inside a message between nodes, as their differences from a base.
// One thread at a time.
#ifndef DBASPOT_BASE_SETTINGS_DELTA_H
#define DBASPOT_BASE_SETTINGS_DELTA_H

#include "base/bytes.h"
#include "base/settings.h"

/* `settings` may be NULL. Without a base, all of them are written. */
void settings_put_delta(StrBuf *out, const Settings *settings, const Settings *base);
/* Sets *changed unless *settings stays as it is. */
Status settings_take_delta(Ctx *ctx, ByteReader *reader, const Settings *base, Settings **settings,
                           bool *changed);

#endif
