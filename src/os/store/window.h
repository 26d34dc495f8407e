// SPDX-License-Identifier: Apache-2.0
//
// Runs one request for each of many objects, a few ahead of the caller, so that their round trips
// overlap. It only saves time: whatever it has not done, the caller does and reports itself. One
// calling thread.
#ifndef DBASPOT_OS_STORE_WINDOW_H
#define DBASPOT_OS_STORE_WINDOW_H

#include "os/store/store.h"

typedef struct StoreWindow StoreWindow;

typedef enum WindowAction {
    WINDOW_READ, /* the first megabyte of each object */
    WINDOW_ERASE,
} WindowAction;

/* Closing `scope`, which holds the names, stops it. */
StoreWindow *store_window_open(Scope *scope, const char *location, WindowAction action,
                               StoreNames names);
/* Waits for the request of this name, and passes over those before it. Appends what was read to
   `out`, which may be NULL. False: it has failed or is not among the rest, or `ctx` is cancelled.
 */
bool store_window_take(const Ctx *ctx, StoreWindow *window, const char *name, StrBuf *out);

#endif
