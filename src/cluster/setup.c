// SPDX-License-Identifier: Apache-2.0
//
// From settings to a node that can take part: credentials, addresses, the listener, and the state
// of the data directory. Runs before the cluster's threads start.
#include "backup/archiver.h"
#include "bucket/bucket.h"
#include "cluster/cluster_int.h"
#include "monitor/replication.h"
#include "os/durable_dir.h"
#include "os/kms/kms.h"
#include "os/random.h"
#include "os/resources.h"
#include "storage/export/retention.h"

#include <stdio.h>

/* Of memory_limit, for the recent entries of all Raft logs. */
#define LOG_CACHES_SHARE           32
#define BACKLOG                    512
#define SECRET_BYTES_ADVISED       16u
#define REPLICATION_FACTOR_DEFAULT 3u

/* NULL if the setting is empty. */
static const char *text_of(const Settings *settings, SettingId id)
{
    Str text = settings_string(settings, id);

    return text.len ? text.ptr : NULL;
}

RaftLogOptions setup_disk(Scope *scope, const Settings *settings)
{
    return (RaftLogOptions){.files = files_os(),
                            .dir = files_absolute(scope, text_of(settings, SETTING_DATA_DIRECTORY)),
                            .keys = kms_provider_from_settings(scope, settings),
                            .all_caches_bytes = node_memory_limit(settings) / LOG_CACHES_SHARE};
}

// --- the network --------------------------------------------------------------------------------

static TlsOptions certificate_files(const Settings *settings)
{
    return (TlsOptions){.cert_file = text_of(settings, SETTING_CLUSTER_CERT_FILE),
                        .key_file = text_of(settings, SETTING_CLUSTER_KEY_FILE),
                        .ca_file = text_of(settings, SETTING_CLUSTER_CA_FILE),
                        .crl_file = text_of(settings, SETTING_CLUSTER_CRL_FILE)};
}

static Status check_revocations(Ctx *ctx, const TlsOptions *files)
{
    return files->crl_file && !files->ca_file
               ? error_raise(ctx, E_CONFIG_FILE, "cluster_crl_file needs cluster_ca_file")
               : OK;
}

TlsContext *cluster_tls(const Cluster *cluster)
{
    return cluster->links.tls;
}

Status cluster_load_certificate(Ctx *ctx, const Settings *settings, TlsContext **out)
{
    TlsOptions files = certificate_files(settings);
    Status st = check_revocations(ctx, &files);

    return st == OK && files.cert_file ? tls_peer_context_new(ctx, &files, (Str){0}, out) : st;
}

static Status load_credentials(Ctx *ctx, Cluster *cluster)
{
    Status st = OK;
    const char *secret_file = text_of(cluster->settings, SETTING_CLUSTER_SECRET_FILE);
    TlsOptions files = certificate_files(cluster->settings);
    int given = (files.cert_file != NULL) + (files.key_file != NULL) + (files.ca_file != NULL);
    Str secret = {0};

    if (given != (secret_file ? 0 : 3))
        FAIL(ctx, E_CONFIG_FILE,
             "a cluster node needs either cluster_secret_file, or all of cluster_cert_file, "
             "cluster_key_file and cluster_ca_file");
    TRY(check_revocations(ctx, &files));
    if (secret_file) {
        TRY(files_read_all(ctx, cluster->scratch, files_os(), secret_file, &secret));
        if (secret.len >= 3 && memcmp(secret.ptr, "\xEF\xBB\xBF", 3) == 0) /* byte order mark */
            secret = str_make(secret.ptr + 3, secret.len - 3);
        secret = str_trim(secret);
        if (secret.len == 0)
            FAIL(ctx, E_CONFIG_FILE, "cluster secret file \"%s\" is empty", secret_file);
        if (secret.len < SECRET_BYTES_ADVISED)
            cluster_log(cluster, "the cluster secret is short enough to be guessed; make one with "
                                 "\"openssl rand -hex 32\"");
    }
    TRY(tls_peer_context_new(ctx, &files, secret, &cluster->links.tls));
done:
    if (secret.len)
        cipher_forget((void *)secret.ptr, secret.len);
    return st;
}

static Status split(Ctx *ctx, Scope *scope, SettingId id, Str address, char **host, char **port)
{
    if (address.len < MEMBER_ADDRESS_BYTES &&
        link_split_address(str_to_c(scope, address), host, port))
        return OK;
    error_raise(ctx, E_CONFIG_FILE, "invalid address \"%.*s\" in %s: expected HOST:PORT",
                (int)address.len, address.ptr, setting_info(id)->name);
    return E_CONFIG_FILE;
}

static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* The setting, or else `bound` with the machine's name in place of a wildcard. */
static Status advertise(Ctx *ctx, Cluster *cluster, SettingId id, const char *bound, char *out)
{
    Status st = OK;
    const char *given = text_of(cluster->settings, id);
    const char *address = given ? given : bound;
    char name[UV_MAXHOSTNAMESIZE], *host, *port;
    size_t size = sizeof name;

    if (address[0] == '\0') /* only a Unix socket */
        goto done;
    TRY(split(ctx, cluster->scratch, id, str_from(address), &host, &port));
    if (is_wildcard(host) && uv_os_gethostname(name, &size) == 0)
        address = scope_printf(cluster->scratch, "%s:%s", name, port);
    snprintf(out, MEMBER_ADDRESS_BYTES, "%s", address);
done:
    return st;
}

static Status listen_for_peers(Ctx *ctx, Cluster *cluster)
{
    Status st = OK;
    Str address = settings_string(cluster->settings, SETTING_CLUSTER_LISTEN);
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct sockaddr_storage *source = &cluster->links.source;
    in_port_t *bound_port = &((struct sockaddr_in *)source)->sin_port;
    int length = sizeof *source;
    uv_getaddrinfo_t resolver = {0};
    char *host, *port;

    TRY(split(ctx, cluster->scratch, SETTING_CLUSTER_LISTEN, address, &host, &port));
    hints.ai_family = address.ptr[0] == '[' ? AF_INET6 : AF_INET;
    uv_tcp_init(&cluster->loop, &cluster->listener);
    int failed = uv_getaddrinfo(&cluster->loop, &resolver, NULL, host, port, &hints);
    if (!failed)
        failed = uv_tcp_bind(&cluster->listener, resolver.addrinfo->ai_addr, 0);
    if (!failed)
        failed = uv_listen((uv_stream_t *)&cluster->listener, BACKLOG, inbound_accept);
    uv_freeaddrinfo(resolver.addrinfo);
    if (failed)
        FAIL(ctx, E_IO, "could not listen for cluster nodes on %s: %s", address.ptr,
             uv_strerror(failed));
    uv_tcp_getsockname(&cluster->listener, (struct sockaddr *)source, &length);
    char *bound = scope_printf(cluster->scratch, "%.*s%u", (int)(address.len - strlen(port)),
                               address.ptr, ntohs(*bound_port));
    *bound_port = 0;
    if (is_wildcard(host))
        source->ss_family = 0;
    TRY(advertise(ctx, cluster, SETTING_CLUSTER_ADVERTISE, bound,
                  cluster->self.profile.cluster_address));
    cluster_log(cluster, "accepting cluster nodes on %s", bound);
done:
    return st;
}

static Status read_seeds(Ctx *ctx, Cluster *cluster)
{
    Status st = OK;
    char *host, *port;

    for (const char *at = text_of(cluster->settings, SETTING_JOIN); at && *at; at += *at == ',') {
        Str seed = str_trim(str_make(at, strcspn(at, ",")));

        at += strcspn(at, ",");
        TRY(split(ctx, cluster->scratch, SETTING_JOIN, seed, &host, &port));
        array_push(cluster->scope, &cluster->joiner.seeds, str_to_c(cluster->scope, seed));
    }
done:
    return st;
}

static Status copy_label(Ctx *ctx, const Settings *settings, SettingId id, char *out)
{
    Str label = settings_string(settings, id);
    size_t bad_at;

    if (label.len >= MEMBER_LABEL_BYTES || !str_utf8_valid(label, &bad_at))
        return error_raise(ctx, E_CONFIG_FILE, "%s must be UTF-8 of at most %u bytes",
                           setting_info(id)->name, MEMBER_LABEL_BYTES - 1);
    if (label.len)
        memcpy(out, label.ptr, label.len);
    return OK;
}

Status setup_network(Ctx *ctx, Cluster *cluster, const char *address)
{
    Status st = OK;
    MemberProfile *profile = &cluster->self.profile;

    cluster->links.timeout_ms = (uint32_t)(cluster->tick_ns / MS_NS) * 2 * ELECTION_TICKS;
    profile->read_only = settings_int(cluster->settings, SETTING_REPLICA) == 1;
    snprintf(profile->version, sizeof profile->version, "%s", DBASPOT_VERSION);
    TRY(random_entropy(ctx, &cluster->self.run, sizeof cluster->self.run));
    if (cluster->home) {
        sets_inherit(cluster);
        return OK;
    }
    cluster->links.resolver = resolver_new();
    TRY(upgrade_offer(ctx, cluster));
    TRY(copy_label(ctx, cluster->settings, SETTING_REGION, profile->region));
    TRY(copy_label(ctx, cluster->settings, SETTING_ZONE, profile->zone));
    TRY(advertise(ctx, cluster, SETTING_ADVERTISE, address, profile->address));
    TRY(read_seeds(ctx, cluster));
    TRY(load_credentials(ctx, cluster));
    TRY(listen_for_peers(ctx, cluster));
done:
    return st;
}

// --- the directory ------------------------------------------------------------------------------

Status setup_lock(Ctx *ctx, Scope *scope, const char *dir, File **out)
{
    Status st = OK;
    const char *raft_dir = scope_printf(scope, "%s/" NODE_RAFT_DIR, dir);
    bool locked;

    TRY(durable_dir_make(ctx, dir));
    TRY(files_make_dir(ctx, files_os(), raft_dir));
    TRY(files_sync_dir(ctx, files_os(), dir));
    TRY(file_open(ctx, files_os(), scope_printf(scope, "%s/lock", raft_dir),
                  FILE_WRITE | FILE_CREATE, out));
    TRY(file_lock(ctx, *out, &locked));
    if (!locked)
        FAIL(ctx, E_LOCK_FILE_EXISTS, "data directory \"%s\" is already in use by another process",
             dir);
done:
    return st;
}

/* Before a database is created, so that a refusal leaves none behind. An object store may have the
   archive's database, which shows only once it is open. */
static Status check_archive_is_new(Ctx *ctx, const Cluster *cluster)
{
    const char *archive = text_of(cluster->settings, SETTING_ARCHIVE);
    bool has_bucket = false;

    if (!archive || bucket_is_configured(cluster->settings))
        return OK;
    Status st = bucket_is_attached(ctx, cluster->disk.dir, &has_bucket);
    return st == OK && !has_bucket ? archiver_check_unused(ctx, archive) : st;
}

/* What the directory holds counts as entry 1, so that every other node starts from a snapshot. */
static Status found_cluster(Ctx *ctx, Cluster *cluster)
{
    Status st = OK;
    MemberTable table = {.version = 1,
                         .last_id = 1,
                         .replication_factor = REPLICATION_FACTOR_DEFAULT,
                         .protocol = cluster->self.profile.protocols.newest,
                         .count = 1,
                         .members = {cluster->self}};
    LogPoint base = {.index = 1,
                     .term = 1 + ((uint64_t)cluster->opening.incarnation << INCARNATION_TERM_BITS)};
    Node *node = NULL;
    Timestamp held_ts;

    if (cluster->self.profile.read_only)
        FAIL(ctx, E_CONFIG_FILE, "a read-only replica cannot found a cluster: give --join");
    table.members[0].id = 1;
    table.members[0].is_voter = true;
    TRY(random_entropy(ctx, &table.cluster_id, sizeof table.cluster_id));
    TRY(node_open(ctx, &(NodeOptions){.dir = cluster->disk.dir, .settings = cluster->settings},
                  &node));
    cluster->role.pending = (AttachmentChange){0}; /* opening the node has committed it */
    /* If this start fails, the next must not take the new database for one that it was given. */
    if (!cluster->home && cluster->role.was_founded_empty)
        TRY(role_write(ctx, cluster->disk.dir, &cluster->role));
    if (!cluster->home && text_of(cluster->settings, SETTING_ARCHIVE))
        TRY(archiver_check_owner(ctx, text_of(cluster->settings, SETTING_ARCHIVE),
                                 node_storage(node)));
    /* A restored directory has just begun a timeline, and the archive must not miss that commit. */
    if (text_of(cluster->settings, SETTING_ARCHIVE))
        TRY(retention_hold(ctx, node_storage(node), ARCHIVE_SLOT, 0, &held_ts));
    if (cluster->host.found)
        TRY(cluster->host.found(cluster->host.arg, ctx, node));
    base.commit_ts = storage_installed_ts(node_storage(node));
    TRY(storage_wait_durable(ctx, node_storage(node), base.commit_ts));
    TRY(raftlog_create(ctx, &cluster->disk, 1, &base, &table));
    cluster_log(cluster, cluster->home ? "founded the set" : "founded a new cluster");
done:
    node_close_fast(node);
    return st;
}

/* A node that is restarted again and again on a full disk must not seem live, or it is never
 * replaced. */
static Status check_disk(Ctx *ctx, const Cluster *cluster)
{
    DiskSpace disk = resources_disk_space(cluster->disk.dir);

    if (disk.total_bytes == 0 || disk.available_bytes >= CLUSTER_DISK_BYTES_MIN)
        return OK;
    error_raise(ctx, E_DISK_FULL, "No space left on the device of \"%s\"", cluster->disk.dir);
    error_hint(ctx, "A cluster node needs %u MB of free space.", CLUSTER_DISK_BYTES_MIN >> 20);
    return E_DISK_FULL;
}

/* Nobody can know a port that the system has just chosen. */
static bool has_fixed_port(const Cluster *cluster)
{
    return strcmp(strrchr(text_of(cluster->settings, SETTING_CLUSTER_LISTEN), ':'), ":0") != 0;
}

Status setup_directory(Ctx *ctx, Cluster *cluster, bool *is_member)
{
    Status st = OK;
    const char *dir = cluster->disk.dir;
    bool has_data;

    TRY(setup_lock(ctx, cluster->scratch, dir, &cluster->lock));
    TRY(files_remove_tree(ctx, files_os(),
                          scope_printf(cluster->scratch, ENGINE_INCOMING_DIR, dir)));
    TRY(check_disk(ctx, cluster));
    TRY(node_is_cluster_member(ctx, dir, is_member));
    if (!cluster->home)
        TRY(identity_check_directory(ctx, cluster, *is_member));
    if (*is_member)
        goto done;
    TRY(files_exists(ctx, files_os(), scope_printf(cluster->scratch, "%s/wos", dir), &has_data));
    bool began_empty = !has_data || cluster->role.was_founded_empty;
    if (!cluster->home && began_empty && cluster->joiner.seeds.count == 0 &&
        has_fixed_port(cluster))
        identity_listen(cluster);
    *is_member = cluster->home ? cluster->opening.founds : cluster->joiner.seeds.count == 0;
    cluster->role.was_founded_empty = *is_member && began_empty;
    if (*is_member && !has_data && !cluster->home)
        TRY(check_archive_is_new(ctx, cluster));
    if (*is_member)
        return found_cluster(ctx, cluster);
    if (has_data) {
        st =
            error_raise(ctx, E_CONFIG_FILE,
                        "data directory \"%s\" holds a database, which joining would replace", dir);
        error_hint(
            ctx,
            "Join with an empty directory, or leave out --join to found a cluster from this one.");
    }
done:
    return st;
}
