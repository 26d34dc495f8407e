// SPDX-License-Identifier: Apache-2.0
//
// The client of an S3 prefix, shared by s3.c and s3_versions.c. Private to this folder. One thread
// per client.
#ifndef DBASPOT_OS_STORE_S3_INT_H
#define DBASPOT_OS_STORE_S3_INT_H

#include "os/store/store.h"
#include "os/web/http.h"

#define REGION_SIZE 64
#define LEASE_SIZE  64

typedef struct S3Store {
    Store store; /* first */
    HttpClient *http;
    Scope *scratch;       /* of one request */
    const char *endpoint; /* without a final slash; NULL: Amazon's for the region */
    const char *bucket;
    char region[REGION_SIZE];
    const char *prefix;            /* empty, or ends with a slash */
    StrBuf url;                    /* of the request being made, after the endpoint */
    StrBuf pending;                /* bytes of the object being written that are not uploaded yet */
    StrBuf upload_name, upload_id; /* of a multipart upload; the id is percent-encoded */
    StrBuf parts;                  /* its completion request so far */
    uint32_t parts_count;
    char lease[LEASE_SIZE]; /* "leases/EXPIRY-MODE-RANDOM"; empty: none */
    int64_t leased_s;
    int patience_s;    /* how long the next urgent request may take */
    bool is_versioned; /* a reply has named a version */
} S3Store;

/* Sends it to s3->url, and once more if the bucket is in another region. A request with a timeout
   gets one attempt. E_IO if no response arrives. */
Status s3_exchange(Ctx *ctx, S3Store *s3, HttpCall *request, HttpReply *out);
Status s3_fail_response(Ctx *ctx, const S3Store *s3, const HttpCall *request,
                        const HttpReply *response);

/* s3_versions.c: as the operation of StoreOps. */
Status s3_sweep_versions(Ctx *ctx, Store *store, const char *prefix, bool deletes,
                         StoreVersions *out);
/* The same for the one object that has just been deleted. */
Status s3_erase_versions(Ctx *ctx, S3Store *s3, const char *name);

#endif
