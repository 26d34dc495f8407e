// SPDX-License-Identifier: Apache-2.0
//
// Models in dumps. pg_dump knows nothing of models, but writes each row of pg_seclabel after its
// object. So each version of a model is a JSON label of its schema, and is restored before the
// views that call it. The labels of one schema come in any order. Any thread.
#ifndef DBASPOT_CATALOG_MODEL_MODEL_LABEL_H
#define DBASPOT_CATALOG_MODEL_MODEL_LABEL_H

#define MODEL_LABEL_NAME     "model"
#define MODEL_LABEL_VERSION  "version"
#define MODEL_LABEL_CURRENT  "current" /* the number of the model's current version */
#define MODEL_LABEL_OWNER    "owner"
#define MODEL_LABEL_GRANTEES "grantees" /* names of roles, or "public" */
#define MODEL_LABEL_CONTENT  "content"  /* in Base64 */
#define MODEL_LABEL_KEYS     6

#endif
