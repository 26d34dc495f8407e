// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share: the signature, the parsers, and the sources of
// credentials. Private to this folder. Any thread.
#ifndef DBASPOT_OS_AWS_AWS_INT_H
#define DBASPOT_OS_AWS_AWS_INT_H

#include "os/aws/aws.h"

/* Adds the headers of Signature Version 4 to `out`, a copy of the request's call. */
Status aws_sign(Ctx *ctx, Scope *scope, const AwsRequest *request, int64_t time_s, HttpCall *out);

/* A setting of a profile in the text of a credentials or config file; NULL if it is absent or
   empty. */
const char *aws_profile_find(Scope *scope, Str file, bool is_config, const char *profile,
                             const char *name);
/* The endpoint_url of a service in the config file's section [services NAME]; NULL likewise. */
const char *aws_profile_find_endpoint(Scope *scope, Str config, const char *services,
                                      const char *service);

/* The environment variables that choose the source, as one text. */
const char *aws_source_identity(Scope *scope);
/* Asks the first source that is configured. */
Status aws_source_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out);
/* From the JSON or XML that `source` has answered. */
Status aws_credentials_parse(Ctx *ctx, Scope *scope, const char *source, Str reply,
                             AwsCredentials *out);
/* The contents of a token's file, without the white space around them. */
Status aws_read_token(Ctx *ctx, Scope *scope, const char *path, const char **out);
/* Sends a request to a source of credentials; an error unless it succeeds. */
Status aws_source_ask(Ctx *ctx, Scope *scope, const AwsRequest *request, Str *out);

/* These two leave out->key_id NULL if the process is in no such container or instance. */
Status aws_container_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out);
Status aws_instance_fetch(Ctx *ctx, Scope *scope, AwsCredentials *out);
/* Whether a container's authorization token may be sent there. */
bool aws_is_container_url(const char *url);

#endif
