// SPDX-License-Identifier: Apache-2.0
//
// Requests to AWS and compatible services. Credentials are found as AWS's SDKs find them, shared by
// the whole process, and renewed before they expire. Any thread.
#ifndef DBASPOT_OS_AWS_AWS_H
#define DBASPOT_OS_AWS_AWS_H

#include "os/web/http.h"

typedef struct AwsCredentials {
    const char *key_id, *secret;
    const char *token;   /* NULL: none */
    int64_t expiry_s;    /* since 1970; 0: unknown */
    bool may_be_overdue; /* AWS goes on accepting them while their source is down */
} AwsCredentials;

typedef struct AwsRequest {
    /* The URL is canonical: percent-encoded, with sorted name=value parameters. The headers' names
       are in lower case. */
    HttpCall call;
    const char *service, *region;
    int attempts_max;
    const AwsCredentials *credentials; /* NULL: the process's; without a key_id: unsigned */
} AwsRequest;

/* Repeats the request after transient errors, and with new credentials if the old ones are refused.
   A reply with an error, or none at all, is left to the caller. */
Status aws_send(Ctx *ctx, HttpClient *client, const AwsRequest *request, HttpReply *out);
/* Whether the reply is an error that another attempt might not get. */
bool aws_is_transient(const HttpReply *reply);

/* The process's credentials, copied to `scope`. `refused`, unless NULL, are ones that a service has
   just refused: their source is asked again. E_CONFIG_FILE if no source has any. */
Status aws_credentials(Ctx *ctx, Scope *scope, const AwsCredentials *refused, AwsCredentials *out);

/* From the environment or the profile; NULL if neither names one. */
const char *aws_region(Scope *scope);
bool aws_is_region(Str text);
/* What the environment or the profile names for a service, such as "s3", in the order of AWS's SDKs
   and without a final slash; NULL: nothing. */
const char *aws_configured_endpoint(Scope *scope, const char *service);
/* AWS's own address of a service, without a final slash. */
const char *aws_endpoint(Scope *scope, const char *service, const char *region);

#endif
