// SPDX-License-Identifier: Apache-2.0
//
// The parameter "options" of a startup packet: "-c name=value" or "--name=value", separated by
// spaces; a backslash takes the next character. Any thread.
#ifndef DBASPOT_SERVER_STARTUP_OPTIONS_H
#define DBASPOT_SERVER_STARTUP_OPTIONS_H

#include "base/str.h"

typedef Status (*StartupOption)(Ctx *ctx, void *arg, Str name, Str value);
Status startup_options_each(Ctx *ctx, Scope *scope, Str options, StartupOption each, void *arg);

#endif
