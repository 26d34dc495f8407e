// SPDX-License-Identifier: Apache-2.0
//
// Master keys named by URI, as a KeyProvider (os/keys.h): a key file, Vault's transit engine, a
// PKCS#11 token or AWS KMS. docs/encryption.md has the syntax. A URI holds no secret, so it may be
// shown and logged. Any thread.
#ifndef DBASPOT_OS_KMS_KMS_H
#define DBASPOT_OS_KMS_KMS_H

#include "base/settings.h"
#include "os/keys.h"

/* `uris` are separated by white space and must outlive the provider. The first wraps; all are tried
   for unwrapping. Nothing is checked before the first use, which raises E_CONFIG_FILE for a bad
   URI, bad credentials or a wrong key, and E_IO if the service is unavailable. */
KeyProvider kms_provider(const char *uris);
/* From encryption_key and encryption_key_file, in `scope`. All zeros if neither is set. */
KeyProvider kms_provider_from_settings(Scope *scope, const Settings *settings);

/* While anyone holds the cache, a service is asked about each wrapping key only once, so an outage
   does not affect keys that were already used. The last release erases the cache. */
void kms_cache_hold(void);
void kms_cache_release(void);
/* Later wraps use the wrapping key of these bytes, unless a newer one is known. The nodes of a
   cluster have the database's in common, so they can read each other's new keys during an outage.
 */
void kms_prefer(Str wrapped);
/* True if unwrapping these bytes may have to wait for a service. */
bool kms_needs_service(Str wrapped);

#endif
