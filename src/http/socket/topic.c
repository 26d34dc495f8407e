// SPDX-License-Identifier: Apache-2.0
//
// A live query runs again when the node's commit timestamp has moved, and its result is sent if it
// differs. Watching the timestamp costs writers nothing. Commits that bypass this node's storage,
// as in shards and foreign tables, are found by polling. See topic.h.
#include "http/socket/topic.h"

#include "base/memory.h"
#include "http/auth/jwt.h"
#include "http/lookup.h"
#include "http/text.h"
#include "os/clock.h"

#define MS_NS               INT64_C(1000000)
#define WATCH_MS            4
#define POLL_NS             (1000 * MS_NS)
#define SHARDED_POLL_NS     (100 * MS_NS)
#define RETRY_NS            (250 * MS_NS)
/* A query rests for a multiple of its duration: after a commit, and without one. */
#define REST_FACTOR         2
#define POLL_REST_FACTOR    20
#define PAUSE_TICKS_MAX     25
#define STATEMENT_BYTES_MAX ((size_t)64 << 10)
#define RESULTS_BYTES_MAX   ((size_t)256 << 20)
/* Notifications cannot be skipped, so a listener that is this far behind is dropped. */
#define BACKLOG_BYTES_MAX   ((size_t)8 << 20)

typedef struct Topic {
    TAILQ_ENTRY(Topic) link, due_link;
    Topics *topics;
    StrBuf key;
    TAILQ_HEAD(, Operation) subscribers;
    Query query; /* running if it has a scope */
    bool is_due;
    bool is_by_origin; /* its result depends on the client's address, certificate or claims */
    uint64_t runs, result_run;
    uint64_t stamp; /* of the commits before the last run; 0: run again anyway */
    int64_t rested_ns, poll_ns, last_duration_ns;
    StrBuf result;
    uint64_t version;
} Topic;

struct Topics {
    HttpLoop *loop;
    TAILQ_HEAD(, Topic) all, due;
    size_t results_bytes;
    int pause_ticks; /* as many as the queue was busy, so that it takes half of the loop */
    uv_timer_t watch;
    HttpTask starter;
};

static uint64_t commit_stamp(const HttpLoop *loop)
{
    Storage *storage = http_node(loop) ? node_storage(http_node(loop)) : NULL;

    return storage ? storage_installed_ts(storage) + storage_durable_ts(storage) : 1;
}

// --- delivering ---------------------------------------------------------------------------------

void topic_deliver(Operation *operation)
{
    const Topic *topic = operation->topic;

    if (operation->version == topic->version || topic->result_run < operation->first_run ||
        (!operation->query.listens && websocket_must_wait(operation->socket)))
        return;
    operation->version = topic->version;
    websocket_send(operation->socket, operation->id, strbuf_str(&topic->result));
}

static void publish(Topic *topic, Str message)
{
    Operation *subscriber;

    topic->result_run = topic->runs;
    if (!str_equal(message, strbuf_str(&topic->result))) {
        topic->topics->results_bytes += message.len - topic->result.len;
        strbuf_free(&topic->result);
        strbuf_append_str(&topic->result, message);
        topic->version++;
    }
    TAILQ_FOREACH(subscriber, &topic->subscribers, topic_link)
        topic_deliver(subscriber);
}

static void send_notifications(Query *query)
{
    Topic *topic = OWNER_OF(query, Topic, query);
    Operation *subscriber;

    if (!query->is_ready)
        return;
    publish(topic, STR("{\"type\":\"listening\"}"));
    TAILQ_FOREACH(subscriber, &topic->subscribers, topic_link) {
        if (subscriber->socket->connection->out.len > BACKLOG_BYTES_MAX)
            websocket_close(subscriber->socket, CLOSE_POLICY);
        for (Str rest = strbuf_str(query->encoder.out); rest.len;)
            websocket_send(subscriber->socket, subscriber->id, http_split(&rest, '\n'));
    }
    strbuf_clear(query->encoder.out);
}

/* With `token`, only its subscribers. Frees the topic with the last one. */
static void fail_subscribers(Topic *topic, const Failure *failure, const Str *token)
{
    for (Operation *subscriber = TAILQ_FIRST(&topic->subscribers), *next; subscriber;
         subscriber = next) {
        next = TAILQ_NEXT(subscriber, topic_link);
        if (token && !str_equal(*token, subscriber->query.access.token))
            continue;
        websocket_send_failure(subscriber->socket, subscriber->id, failure);
        operation_end(subscriber);
    }
}

// --- running ------------------------------------------------------------------------------------

static void end_run(Topic *topic)
{
    scope_close(topic->query.scope);
    topic->query.scope = NULL;
}

static void check_size(Query *query)
{
    const Topic *topic = OWNER_OF(query, Topic, query);
    size_t bytes = query->encoder.out->len;

    if (bytes > (size_t)http_setting(query->loop, SETTING_HTTP_MAX_BODY_SIZE))
        query_abort(query, E_PROGRAM_LIMIT_EXCEEDED,
                    "the live query's result is larger than http_max_body_size");
    else if (topic->topics->results_bytes - topic->result.len + bytes > RESULTS_BYTES_MAX)
        query_abort(query, E_OUT_OF_MEMORY, "the results of live queries take too much memory");
}

/* The shorter of two durations counts, so that one wait for a lock or a leader adds no rest. */
static void plan_next_run(Topic *topic)
{
    Node *node = http_node(topic->topics->loop);
    int64_t now_ns = clock_mono_ns();
    int64_t duration_ns = topic->query.is_sent ? now_ns - topic->query.sent_ns : 0;
    int64_t cost_ns = MIN(duration_ns, topic->last_duration_ns);

    topic->last_duration_ns = duration_ns;
    topic->rested_ns = now_ns + (topic->query.failure ? RETRY_NS : cost_ns * REST_FACTOR);
    topic->poll_ns =
        now_ns + (node && node_has_shards(node) ? SHARDED_POLL_NS
                                                : MAX(POLL_NS, cost_ns * POLL_REST_FACTOR));
    if (topic->query.failure)
        topic->stamp = 0;
}

static void split_by_origin(Topic *topic);

static void finish_run(Query *query)
{
    Topic *topic = OWNER_OF(query, Topic, query);

    check_size(query);
    if (!query->failure && !str_is(str_from(query->encoder.command), "SELECT"))
        query_abort(query, E_INVALID_PARAMETER_VALUE, "a live query must be a SELECT");
    plan_next_run(topic);
    if (query->failure == NULL) {
        publish(topic, str_from(scope_printf(query->scope, "{\"type\":\"result\",%s",
                                             strbuf_c(query->encoder.out) + 1)));
        end_run(topic);
        return;
    }
    Scope *scope = scope_open(NULL, "failed topic");
    Failure failure = {.json = scope_strdup(scope, query->failure->json)};
    Str token = str_copy(scope, query->access.token), sqlstate = str_from(query->failure->sqlstate);
    bool is_personal = !query->is_sent && http_list_has(STR("28P01,28000"), sqlstate);
    bool is_transient = !query->listens && topic->version &&
                        http_list_has(STR("40001,08007,53300,57P03"), sqlstate);
    bool splits = !topic->is_by_origin && str_is(sqlstate, error_sqlstate(E_ORIGIN_IS_SHARED));
    end_run(topic);
    if (splits)
        split_by_origin(topic);
    else if (!is_transient)
        fail_subscribers(topic, &failure, is_personal ? &token : NULL);
    scope_close(scope);
}

/* Runs with the first subscriber's token, on copies, since that subscriber may leave. */
static void start_run(Topic *topic)
{
    static const QueryEvents live_events = {.progress = check_size, .done = finish_run};
    static const QueryEvents listen_events = {.progress = send_notifications, .done = finish_run};
    const Query *model = &TAILQ_FIRST(&topic->subscribers)->query;
    const QueryStatement *statement = model->statements.data;
    Scope *scope = scope_open(NULL, "topic");
    Query *query = &topic->query;

    query_init(query, scope, model->loop, model->listens ? &listen_events : &live_events);
    query->listens = model->listens;
    query->access = (Access){
        .peer = memcpy(scope_new(scope, HttpPeer), model->access.peer, sizeof(HttpPeer)),
        .token = str_copy(scope, model->access.token),
        .database = str_copy(scope, model->access.database),
        .consistency = str_copy(scope, model->access.consistency),
        .is_read_only = !model->listens,
        .is_shared = !topic->is_by_origin,
        .user = str_copy(scope, model->access.user),
    };
    array_push(scope, &query->statements,
               (QueryStatement){str_copy(scope, statement->sql), str_copy(scope, statement->params),
                                statement->params_count, str_copy(scope, statement->json_params),
                                statement->texts_count});
    topic->runs++;
    topic->stamp = commit_stamp(query->loop);
    query_start(query);
}

/* One at a time, so that short queries take turns on a single session. */
static void start_next(HttpTask *task)
{
    Topics *topics = OWNER_OF(task, Topics, starter);
    Topic *topic = TAILQ_FIRST(&topics->due);

    if (topic == NULL)
        return;
    TAILQ_REMOVE(&topics->due, topic, due_link);
    topic->is_due = false;
    start_run(topic);
    http_schedule(topics->loop, task);
}

static void on_watch(uv_timer_t *watch)
{
    Topics *topics = OWNER_OF(watch, Topics, watch);
    uint64_t stamp = commit_stamp(topics->loop);
    int64_t now_ns = clock_mono_ns();

    if (!TAILQ_EMPTY(&topics->due) || topics->pause_ticks > 0) {
        topics->pause_ticks +=
            TAILQ_EMPTY(&topics->due) ? -1 : topics->pause_ticks < PAUSE_TICKS_MAX;
        return;
    }
    EACH_SAFELY(Topic, topic, &topics->all) {
        if (topic->query.scope || now_ns < topic->rested_ns ||
            (topic->stamp == stamp && now_ns < topic->poll_ns))
            continue;
        topic->is_due = true;
        TAILQ_INSERT_TAIL(&topics->due, topic, due_link);
        http_schedule(topics->loop, &topics->starter);
    }
    if (TAILQ_EMPTY(&topics->all))
        uv_timer_stop(watch);
}

// --- subscribing --------------------------------------------------------------------------------

static Topic *find_or_add(Topics *topics, Str key)
{
    EACH_SAFELY(Topic, topic, &topics->all) {
        if (str_equal(strbuf_str(&topic->key), key))
            return topic;
    }
    Topic *added = mem_alloc_zero(sizeof *added);
    added->topics = topics;
    strbuf_append_str(&added->key, key);
    TAILQ_INIT(&added->subscribers);
    TAILQ_INSERT_TAIL(&topics->all, added, link);
    uv_timer_start(&topics->watch, on_watch, 0, WATCH_MS);
    return added;
}

static void join_topic(Operation *operation, bool is_by_origin)
{
    const Query *query = &operation->query;
    const QueryStatement *statement = query->statements.data;
    const HttpPeer *peer = query->access.peer;
    StrBuf *key = http_buffer(operation->scope);

    strbuf_append_char(key, (char)(query->listens | is_by_origin << 1));
    wire_put_string(key, is_by_origin ? peer->host : "");
    wire_put_string(key, is_by_origin ? peer->certificate_name : "");
    wire_put_text(key,
                  is_by_origin && jwt_is_one(query->access.token) ? query->access.token : STR(""));
    wire_put_text(key, query->access.user);
    wire_put_text(key, query->access.database);
    wire_put_text(key, query->access.consistency);
    wire_put_text(key, statement->sql);
    strbuf_append_str(key, statement->params);
    strbuf_append_str(key, statement->json_params);
    Topic *topic = operation->topic = find_or_add(query->loop->topics, strbuf_str(key));
    topic->is_by_origin = is_by_origin;
    TAILQ_INSERT_TAIL(&topic->subscribers, operation, topic_link);
    metrics_add(query->loop->base, METRIC_SUBSCRIPTIONS, 1);
    operation->first_run = query->listens ? 0 : topic->runs + 1;
    operation->version = 0;
    topic->stamp = 0;
    topic_deliver(operation);
}

/* The statement, or a policy, has asked where the client is. Frees the topic. */
static void split_by_origin(Topic *topic)
{
    for (Operation *subscriber = TAILQ_FIRST(&topic->subscribers), *next; subscriber;
         subscriber = next) {
        next = TAILQ_NEXT(subscriber, topic_link);
        topic_unsubscribe(subscriber);
        join_topic(subscriber, true);
    }
}

Status topic_subscribe(Ctx *ctx, Operation *operation)
{
    const QueryStatement *statement = operation->query.statements.data;

    if (statement->sql.len + statement->params.len > STATEMENT_BYTES_MAX)
        return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "a live query with its parameters has at most 64 KiB");
    join_topic(operation, false);
    return OK;
}

void topic_unsubscribe(Operation *operation)
{
    Topic *topic = operation->topic;
    Topics *topics = topic->topics;

    metrics_add(topics->loop->base, METRIC_SUBSCRIPTIONS, -1);
    TAILQ_REMOVE(&topic->subscribers, operation, topic_link);
    if (!TAILQ_EMPTY(&topic->subscribers))
        return;
    end_run(topic);
    if (topic->is_due)
        TAILQ_REMOVE(&topics->due, topic, due_link);
    TAILQ_REMOVE(&topics->all, topic, link);
    topics->results_bytes -= topic->result.len;
    strbuf_free(&topic->key);
    strbuf_free(&topic->result);
    mem_free(topic);
}

Topics *topics_new(HttpLoop *loop)
{
    Topics *topics = mem_alloc_zero(sizeof *topics);

    topics->loop = loop;
    topics->starter.run = start_next;
    TAILQ_INIT(&topics->all);
    TAILQ_INIT(&topics->due);
    uv_timer_init(&loop->base->uv, &topics->watch);
    return topics;
}

void topics_free(Topics *topics)
{
    ASSERT(TAILQ_EMPTY(&topics->all));
    mem_free(topics);
}
