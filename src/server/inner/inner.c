// SPDX-License-Identifier: Apache-2.0
//
// An inner connection has a stream handle without a socket. Its `sending` buffer counts as a write
// in progress until the client has consumed it. See inner.h.
#include "server/inner/inner.h"

#include "os/random.h"

void inner_connect(Loop *loop, InnerClient *client)
{
    Conn *conn = client->conn = conn_open(loop, CONN_NO_SOCKET, false);
    Random random;

    atomic_fetch_add(&loop->server->sockets_count, 1);
    random_seed_entropy(&random);
    conn->inner = client;
    conn->pid = atomic_fetch_add(&loop->server->next_pid, 1);
    conn->secret = (int32_t)random_u64(&random);
    conn->client_port = ntohs(client->origin.address.sin6_port);
    uv_ip_name((const struct sockaddr *)&client->origin.address, conn->client, sizeof conn->client);
}

void inner_send(InnerClient *client)
{
    conn_received(client->conn);
    if (client->conn)
        conn_flush(client->conn);
}

Str inner_output(const InnerClient *client)
{
    return client->conn && client->conn->is_sending ? strbuf_str(&client->conn->sending) : STR("");
}

void inner_consume(InnerClient *client)
{
    if (client->conn && client->conn->is_sending)
        conn_sent(client->conn, true);
}

void inner_cancel(InnerClient *client)
{
    if (client->conn && client->conn->session)
        session_cancel(client->conn->session, CANCEL_USER);
}

static void unlink_client(Conn *conn)
{
    conn->inner->conn = NULL;
    conn->inner = NULL;
    conn->is_sending = false;
    strbuf_clear(&conn->sending);
}

void inner_close(InnerClient *client)
{
    Conn *conn = client->conn;

    if (conn == NULL)
        return;
    if (conn->phase == CONN_RELAYED) { /* the leader would notice the closed link only later */
        inner_cancel(client);
        conn_woken(conn);
    }
    if (conn->inner)
        unlink_client(conn);
    conn_lose(conn);
}

void inner_detach(Conn *conn)
{
    InnerClient *client = conn->inner;

    if (client == NULL)
        return;
    unlink_client(conn);
    client->wake(client);
}
