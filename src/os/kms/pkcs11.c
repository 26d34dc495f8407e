// SPDX-License-Identifier: Apache-2.0
//
// An AES key in a PKCS#11 token, named as in RFC 7512. The token runs AES-GCM, so its key need not
// be extractable. A ciphertext is the nonce, the encrypted bytes and the tag. Each operation opens
// and closes the module, one at a time. See service.h.
#include "os/host.h"
#include "os/kms/service.h"
#include "os/random.h"
#include "os/thread.h"

#include <p11-kit-1/p11-kit/pkcs11.h>

#define SLOTS_MAX        256
#define OUTPUT_BYTES_MAX 256

typedef struct Token {
    KeyUri uri; /* with the path's attributes among its options */
    CK_FUNCTION_LIST *module;
    bool initialized; /* by us, not by the embedding program */
    CK_SESSION_HANDLE session;
    CK_OBJECT_HANDLE key;
} Token;

static Mutex module_mutex = MUTEX_INIT;

static Status check(Ctx *ctx, const Token *token, const char *function, CK_RV result)
{
    if (result == CKR_OK)
        return OK;
    if (result == CKR_PIN_INCORRECT || result == CKR_PIN_LOCKED || result == CKR_PIN_LEN_RANGE)
        return error_raise(ctx, E_CONFIG_FILE, "the token of \"%s\" refused the PIN",
                           token->uri.text);
    bool is_wrong_key = strcmp(function, "C_Decrypt") == 0 && result != CKR_DEVICE_ERROR &&
                        result != CKR_DEVICE_REMOVED;
    return error_raise(ctx, is_wrong_key ? E_CONFIG_FILE : E_IO,
                       "the token of \"%s\" %s: %s returned 0x%lx", token->uri.text,
                       is_wrong_key ? "could not unwrap the key" : "is unavailable", function,
                       result);
}

#define CALL(function, ...) TRY(check(ctx, token, #function, token->module->function(__VA_ARGS__)))

static Status load_module(Ctx *ctx, Token *token, const char *path)
{
    Status st = OK;
    CK_C_INITIALIZE_ARGS arguments = {.flags = CKF_OS_LOCKING_OK};
    CK_C_GetFunctionList get_functions;

    if (!host_load_function(path, "C_GetFunctionList", &get_functions))
        FAIL(ctx, E_CONFIG_FILE, "could not load PKCS#11 module \"%s\": %s", path,
             host_load_error());
    TRY(check(ctx, token, "C_GetFunctionList", get_functions(&token->module)));
    CK_RV result = token->module->C_Initialize(&arguments);
    token->initialized = result == CKR_OK;
    if (result != CKR_CRYPTOKI_ALREADY_INITIALIZED)
        TRY(check(ctx, token, "C_Initialize", result));
done:
    return st;
}

/* The module pads its texts with spaces. */
static bool text_matches(const Token *token, const char *attribute, const void *text, size_t bytes)
{
    const char *wanted = key_uri_option(&token->uri, attribute);

    return !wanted ||
           str_equal(str_trim(str_make(text, strnlen(text, bytes))), str_trim(str_from(wanted)));
}

#define MATCHES(attribute, field) text_matches(token, attribute, field, sizeof(field))

static bool module_matches(const Token *token)
{
    const char *version = key_uri_option(&token->uri, "library-version");
    CK_INFO info;

    if (token->module->C_GetInfo(&info) != CKR_OK)
        return false;
    if (version && !strchr(version, '.'))
        version = scope_printf(token->uri.scope, "%s.0", version);
    if (version &&
        strcmp(version, scope_printf(token->uri.scope, "%d.%d", info.libraryVersion.major,
                                     info.libraryVersion.minor)) != 0)
        return false;
    return MATCHES("library-manufacturer", info.manufacturerID) &&
           MATCHES("library-description", info.libraryDescription);
}

static bool slot_matches(const Token *token, CK_SLOT_ID id)
{
    const char *wanted_id = key_uri_option(&token->uri, "slot-id");
    CK_SLOT_INFO slot;
    CK_TOKEN_INFO info;

    if ((wanted_id && strcmp(wanted_id, scope_printf(token->uri.scope, "%lu", id)) != 0) ||
        token->module->C_GetSlotInfo(id, &slot) != CKR_OK ||
        token->module->C_GetTokenInfo(id, &info) != CKR_OK || !(info.flags & CKF_TOKEN_INITIALIZED))
        return false;
    return MATCHES("slot-description", slot.slotDescription) &&
           MATCHES("slot-manufacturer", slot.manufacturerID) && MATCHES("token", info.label) &&
           MATCHES("manufacturer", info.manufacturerID) && MATCHES("model", info.model) &&
           MATCHES("serial", info.serialNumber);
}

static Status open_session(Ctx *ctx, Token *token)
{
    Status st = OK;
    CK_SLOT_ID slots[SLOTS_MAX];
    CK_ULONG count = SLOTS_MAX;

    CALL(C_GetSlotList, CK_TRUE, slots, &count);
    for (CK_ULONG i = 0; i < count; i++) {
        if (module_matches(token) && slot_matches(token, slots[i])) {
            CALL(C_OpenSession, slots[i], CKF_SERIAL_SESSION, NULL, NULL, &token->session);
            goto done;
        }
    }
    FAIL(ctx, E_IO, "the token of \"%s\" is unavailable: no slot has it", token->uri.text);
done:
    return st;
}

static Status find_key(Ctx *ctx, Token *token)
{
    Status st = OK;
    CK_OBJECT_CLASS class = CKO_SECRET_KEY;
    Str label = key_uri_bytes(&token->uri, "object"), id = key_uri_bytes(&token->uri, "id");
    CK_ATTRIBUTE wanted[3] = {{CKA_CLASS, &class, sizeof class}};
    CK_OBJECT_HANDLE found[2];
    CK_ULONG count = 0, wanted_count = 1;

    if (label.len)
        wanted[wanted_count++] = (CK_ATTRIBUTE){CKA_LABEL, (void *)label.ptr, label.len};
    if (id.len)
        wanted[wanted_count++] = (CK_ATTRIBUTE){CKA_ID, (void *)id.ptr, id.len};
    CALL(C_FindObjectsInit, token->session, wanted, wanted_count);
    CALL(C_FindObjects, token->session, found, ARRAY_COUNT(found), &count);
    CALL(C_FindObjectsFinal, token->session);
    if (count != 1)
        FAIL(ctx, E_CONFIG_FILE, "the token of \"%s\" has %s secret key with that label and id",
             token->uri.text, count ? "more than one" : "no");
    token->key = found[0];
done:
    return st;
}

static Status open_token(Ctx *ctx, Token *token)
{
    Status st = OK;
    KeyUri *uri = &token->uri;

    TRY(key_uri_add_options(ctx, uri, uri->path, ';'));
    TRY(key_uri_check_options(ctx, uri,
                              " token manufacturer model serial slot-id slot-description "
                              "slot-manufacturer library-description library-manufacturer "
                              "library-version object id type module-path pin-source "));
    const char *path = key_uri_option(uri, "module-path"), *pin = key_uri_option(uri, "pin-source");
    /* The PIN must not be tried on any token that happens to be there: that could lock it. */
    bool names_token = key_uri_option(uri, "token") || key_uri_option(uri, "serial") ||
                       key_uri_option(uri, "slot-id");
    if (!names_token || !(key_uri_option(uri, "object") || key_uri_option(uri, "id")) || !path ||
        !pin)
        return key_uri_invalid(ctx, uri,
                               "it needs token, object, module-path and pin-source; serial may "
                               "replace token, and id object");
    TRY(key_service_read_secret(ctx, uri, strncmp(pin, "file:", 5) ? pin : pin + 5, &pin));
    TRY(load_module(ctx, token, path));
    TRY(open_session(ctx, token));
    CK_RV result =
        token->module->C_Login(token->session, CKU_USER, (CK_UTF8CHAR *)pin, strlen(pin));
    if (result != CKR_USER_ALREADY_LOGGED_IN)
        TRY(check(ctx, token, "C_Login", result));
    TRY(find_key(ctx, token));
done:
    return st;
}

/* Appends the result to `out`. A token may replace the nonce when it encrypts. */
static Status run_gcm(Ctx *ctx, const KeyUri *uri, bool encrypts, void *nonce, Str input,
                      StrBuf *out)
{
    Status st = OK;
    Token *token = &(Token){.uri = *uri};
    CK_GCM_PARAMS parameters = {.pIv = nonce,
                                .ulIvLen = CIPHER_NONCE_BYTES,
                                .ulIvBits = (CK_ULONG)8 * CIPHER_NONCE_BYTES,
                                .ulTagBits = (CK_ULONG)8 * CIPHER_TAG_BYTES};
    CK_MECHANISM mechanism = {CKM_AES_GCM, &parameters, sizeof parameters};
    CK_ULONG count = OUTPUT_BYTES_MAX;
    CK_BYTE *to = (CK_BYTE *)strbuf_reserve(out, count);

    mutex_lock(&module_mutex);
    TRY(open_token(ctx, token));
    if (encrypts) {
        CALL(C_EncryptInit, token->session, &mechanism, token->key);
        CALL(C_Encrypt, token->session, (CK_BYTE *)input.ptr, input.len, to, &count);
    } else {
        CALL(C_DecryptInit, token->session, &mechanism, token->key);
        CALL(C_Decrypt, token->session, (CK_BYTE *)input.ptr, input.len, to, &count);
    }
    out->len += count;
done:
    if (token->session != CK_INVALID_HANDLE)
        token->module->C_CloseSession(token->session);
    if (token->initialized)
        token->module->C_Finalize(NULL);
    mutex_unlock(&module_mutex);
    return st;
}

static Status encrypt_key(Ctx *ctx, const KeyUri *uri, Str plaintext, Str *out)
{
    Status st = OK;
    StrBuf *result = key_service_buffer(uri);

    result->len = CIPHER_NONCE_BYTES;
    TRY(random_entropy(ctx, result->ptr, CIPHER_NONCE_BYTES));
    TRY(run_gcm(ctx, uri, true, result->ptr, plaintext, result));
    *out = strbuf_str(result);
done:
    return st;
}

static Status decrypt_key(Ctx *ctx, const KeyUri *uri, Str ciphertext, Str *out)
{
    Status st = OK;
    StrBuf *result = key_service_buffer(uri);
    uint8_t nonce[CIPHER_NONCE_BYTES];

    if (ciphertext.len != sizeof nonce + CIPHER_KEY_BYTES + CIPHER_TAG_BYTES)
        FAIL(ctx, E_CONFIG_FILE, "the wrapped key is not a ciphertext of a PKCS#11 token");
    memcpy(nonce, ciphertext.ptr, sizeof nonce);
    TRY(run_gcm(ctx, uri, false, nonce,
                str_make(ciphertext.ptr + sizeof nonce, ciphertext.len - sizeof nonce), result));
    *out = strbuf_str(result);
done:
    return st;
}

const KeyService pkcs11_service = {"pkcs11",    3,           " module-path pin-source ",
                                   encrypt_key, decrypt_key, NULL};
