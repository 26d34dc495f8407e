// SPDX-License-Identifier: Apache-2.0
//
// The files that are compiled into the program: the dashboard and the OpenAPI document.
// dashboard/build.mjs generates the table.
#ifndef DBASPOT_HTTP_ASSETS_H
#define DBASPOT_HTTP_ASSETS_H

#include <stddef.h>

typedef struct HttpAsset {
    const char *path; /* NULL ends the table */
    const char *media_type, *etag;
    const char *bytes;
    size_t size;
} HttpAsset;

extern const HttpAsset http_assets[];

#endif
