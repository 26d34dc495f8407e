// SPDX-License-Identifier: Apache-2.0
//
// The chain on a simulated disk: tampering is detected with the public key alone, and crashes and
// failed writes lose nothing that was acknowledged.
#include "audit/chain.h"
#include "audit/reader.h"
#include "base/crc32c.h"
#include "base/find.h"
#include "os/random.h"
#include "os/sim_disk.h"

#include <errno.h>
#include <setjmp.h>
#include <stdio.h>

#include <cmocka.h>

#define SEGMENTS    3u
#define BLOCKS      6u
#define BLOCK_BYTES (sizeof(AuditHeader) + 64 + AUDIT_TRAILER_BYTES)
#define TAMPERINGS  10000u

typedef struct Site {
    Scope *scope;
    SimDisk *disk;
    AuditDir dir;
    Ctx ctx;
} Site;

static const uint8_t master_key[CIPHER_KEY_BYTES] = {7};

static Status wrap(Ctx *ctx, const void *arg, const uint8_t key[CIPHER_KEY_BYTES], StrBuf *out)
{
    return key_wrap(ctx, arg, STR("test"), key, out);
}

static Status unwrap(Ctx *ctx, const void *arg, Str wrapped, uint8_t key[CIPHER_KEY_BYTES])
{
    bool is_valid;

    return key_unwrap(ctx, arg, STR("test"), wrapped, key, &is_valid);
}

static void site_open(Site *site, uint64_t seed)
{
    *site = (Site){.scope = scope_open(NULL, "test"), .disk = sim_disk_new(seed)};
    site->dir = (AuditDir){
        sim_disk_files(site->disk), "audit", {.wrap = wrap, .unwrap = unwrap, .arg = master_key}};
    ctx_init(&site->ctx);
    assert_int_equal(files_make_dir(&site->ctx, site->dir.files, "audit"), OK);
    assert_int_equal(files_sync_dir(&site->ctx, site->dir.files, "."), OK);
}

static void site_close(Site *site)
{
    scope_close(site->scope);
    sim_disk_free(site->disk);
    ctx_free(&site->ctx);
}

static AuditChain *open_chain(Site *site)
{
    AuditChain *chain;

    scope_reset(site->scope);
    assert_int_equal(audit_chain_open(&site->ctx, site->scope, &site->dir, 2 * BLOCK_BYTES, &chain),
                     OK);
    return chain;
}

static Status append(Site *site, AuditChain *chain)
{
    char text[64] = "a planted plaintext";
    AuditBatch batch = {.payload = {text, sizeof text, sizeof text},
                        .count = 1,
                        .last_commit.ts = chain->last.block + 1};
    Status st = audit_chain_append(&site->ctx, chain, &batch);

    error_clear(&site->ctx);
    return st;
}

static Status verify(Site *site, const SignatureKey *key, const AuditCheckpoint *checkpoint)
{
    AuditProof proof = {key, 1, checkpoint, checkpoint != NULL, 0};
    AuditCheckpoint last;
    Status st =
        audit_verify(&site->ctx, &(AuditDir){site->dir.files, site->dir.path, {0}}, &proof, &last);

    error_clear(&site->ctx);
    return st;
}

static void put_segment(Site *site, uint32_t at, Str bytes)
{
    const char *path = audit_segment_path(site->scope, &site->dir, 1 + 2 * at);

    (void)site->dir.files->ops->unlink(site->dir.files, path);
    if (bytes.len)
        assert_int_equal(files_replace(&site->ctx, site->dir.files, path, bytes), OK);
}

static void swap_bytes(char *a, char *b, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char kept = a[i];
        a[i] = b[i];
        b[i] = kept;
    }
}

/* Half of the changes are of whole blocks, and an edit's checksum is made right again. */
static void tamper(Random *random, StrBuf *a, StrBuf *b)
{
    size_t unit = random_below(random, 2) ? BLOCK_BYTES : 1;
    size_t at = random_below(random, a->len / unit) * unit;
    size_t count = (1 + random_below(random, (a->len - at) / unit)) * unit;
    size_t other = random_below(random, (b->len - count) / unit + 1) * unit;
    char *block = a->ptr + at / BLOCK_BYTES * BLOCK_BYTES;
    uint32_t checksum;

    switch (random_below(random, 4)) {
    case 0:
        a->ptr[at + random_below(random, unit)] ^= (char)(1 + random_below(random, 255));
        checksum = crc32c(0, block, BLOCK_BYTES - sizeof checksum);
        memcpy(block + BLOCK_BYTES - sizeof checksum, &checksum, sizeof checksum);
        break;
    case 1:
        memmove(a->ptr + at, a->ptr + at + count, a->len - at - count);
        a->len -= count;
        break;
    case 2: swap_bytes(a->ptr + at, b->ptr + other, count); break;
    default:
        strbuf_reserve(a, count);
        memmove(a->ptr + at + count, a->ptr + at, a->len - at);
        a->len += count;
    }
}

static void detects_tampering(void **state UNUSED)
{
    Site site;
    Random random;
    Str originals[SEGMENTS];
    StrBuf copies[SEGMENTS] = {0};
    SignatureKey *key;

    site_open(&site, 1);
    random_seed(&random, 19);
    AuditChain *chain = open_chain(&site);
    for (uint32_t i = 0; i < BLOCKS; i++)
        assert_int_equal(append(&site, chain), OK);
    assert_int_equal(
        audit_keys_read_public(&site.ctx, site.scope, site.dir.files, "audit/public.pem", &key),
        OK);
    for (uint32_t i = 0; i < SEGMENTS; i++) {
        assert_int_equal(files_read_all(&site.ctx, site.scope, site.dir.files,
                                        audit_segment_path(site.scope, &site.dir, 1 + 2 * i),
                                        &originals[i]),
                         OK);
        assert_null(str_find(originals[i], STR("planted")));
    }
    assert_int_equal(verify(&site, key, &chain->last), OK);
    for (uint32_t done = 0; done < TAMPERINGS;) {
        bool is_changed = false, is_prefix = true;
        for (uint32_t i = 0; i < SEGMENTS; i++) {
            strbuf_clear(&copies[i]);
            strbuf_append_str(&copies[i], originals[i]);
        }
        tamper(&random, &copies[random_below(&random, SEGMENTS)],
               &copies[random_below(&random, SEGMENTS)]);
        for (uint32_t i = 0; i < SEGMENTS; i++) {
            Str copy = strbuf_str(&copies[i]);
            is_changed |= !str_equal(copy, originals[i]);
            is_prefix &= i + 1 < SEGMENTS
                             ? str_equal(copy, originals[i])
                             : copy.len % BLOCK_BYTES == 0 && copy.len <= originals[i].len &&
                                   memcmp(copy.ptr, originals[i].ptr, copy.len) == 0;
            put_segment(&site, i, copy);
        }
        /* Only the loss of whole blocks at the end needs a checkpoint. */
        assert_int_equal(verify(&site, key, is_prefix ? &chain->last : NULL),
                         is_changed ? E_DATA_CORRUPTED : OK);
        done += is_changed;
    }
    for (uint32_t i = 0; i < SEGMENTS; i++)
        strbuf_free(&copies[i]);
    site_close(&site);
}

static void detects_truncation_and_rewriting(void **state UNUSED)
{
    Site site;

    site_open(&site, 1);
    AuditChain *chain = open_chain(&site);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(append(&site, chain), OK);
    AuditCheckpoint exported = chain->last;
    put_segment(&site, 1, (Str){0});
    assert_int_equal(verify(&site, chain->keys->signing, NULL), OK);
    assert_int_equal(verify(&site, chain->keys->signing, &exported), E_DATA_CORRUPTED);
    chain = open_chain(&site); /* even who has the keys cannot match it */
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(append(&site, chain), OK);
    assert_int_equal(verify(&site, chain->keys->signing, NULL), OK);
    assert_int_equal(verify(&site, chain->keys->signing, &exported), E_DATA_CORRUPTED);
    site_close(&site);
}

static void survives_faults_and_crashes(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        AuditCheckpoint acknowledged = {0};
        Random random;
        Site site;

        site_open(&site, seed);
        random_seed(&random, seed);
        for (uint32_t life = 0; life < 8; life++) {
            AuditChain *chain = open_chain(&site);
            assert_in_range(chain->last.block, acknowledged.block, acknowledged.block + 1);
            assert_int_equal(chain->found_commit.ts, chain->last.block);
            for (uint32_t round = 0; round < 2; round++) {
                sim_disk_fail(site.disk, 0, 0, 0);
                assert_int_equal(append(&site, chain), OK);
                assert_int_equal(
                    verify(&site, chain->keys->signing, acknowledged.block ? &acknowledged : NULL),
                    OK);
                sim_disk_fail(site.disk, SIM_WRITE | SIM_SYNC | SIM_CREATE,
                              random_below(&random, 6), EIO);
                do
                    acknowledged = chain->last;
                while (append(&site, chain) == OK);
            }
            sim_disk_crash(site.disk, &(SimCrash){.survive_percent = 60, .tear_bytes = 16});
            sim_disk_fail(site.disk, 0, 0, 0);
        }
        site_close(&site);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(detects_tampering),
                                       cmocka_unit_test(detects_truncation_and_rewriting),
                                       cmocka_unit_test(survives_faults_and_crashes)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
