// SPDX-License-Identifier: Apache-2.0
//
// The replication protocol, inside PostgreSQL's. A client asks for it with the startup parameter
// `replication`. A request is a Query message: a command and its decimal arguments. The response is
// a COPY to the client, in the encodings of base/bytes.h.
#ifndef DBASPOT_SERVER_REPLICATION_PROTOCOL_H
#define DBASPOT_SERVER_REPLICATION_PROTOCOL_H

/* The value of the startup parameter; it carries the version. */
#define REPLICATION_PROTOCOL "dbaspot-1"
/* A client that is silent for this long loses its connection, and with it its checkpoint. */
#define REPLICATION_IDLE_MS  600000
/* A ParameterStatus that comes with a checkpoint of a detached copy. Release 0.2.0 ignores it. */
#define REPLICATION_DETACHED "dbaspot.detached"

/* DATABASE TIMELINE TS. Fails unless that state is in the server's history. Answers with one byte
   if the server is a standby on that same timeline, and otherwise with nothing. */
#define COMMAND_VERIFY     "VERIFY"
/* SLOT. Opens a checkpoint and answers with its manifest, without hashes. A SLOT other than 0
   retains the log after it, until the connection ends or KEEP makes it permanent. After a backup,
   KEEP says that it is stored. */
#define COMMAND_CHECKPOINT "CHECKPOINT"
#define COMMAND_KEEP       "KEEP"
/* The rest of the message is text instead of numbers: why the client's backup has failed. Release
   0.2.0 refuses it. */
#define COMMAND_FAILED     "FAILED"
#define FAILURE_BYTES_MAX  400
/* As CHECKPOINT 0, but it leaves out the sets that have no leader. */
#define COMMAND_PARTIAL    "PARTIAL"
/* Answers with a sentence about what PARTIAL has left out, or with nothing. */
#define COMMAND_MISSING    "MISSING"
/* PART. Turns to another checkpoint of a sharded cluster, 0 being the first; answers with its
   manifest, or with nothing if there are fewer. */
#define COMMAND_PART       "PART"
/* CHUNK. Answers with its hash. */
#define COMMAND_HASH       "HASH"
/* CHUNK OFFSET BYTES. Answers with those bytes. */
#define COMMAND_FETCH      "FETCH"
/* DATABASE TIMELINE TS SLOT. As VERIFY; confirms that the client has TS on disk, and sends the
   commits after it for a fraction of a second. Each message is a CRC-32C of the rest, a byte that
   says whether the client is then up to date, and records of the commit stream. */
#define COMMAND_STREAM     "STREAM"
/* As STREAM, for a cluster with sets, whose members refuse that with 0A000. Each record comes after
   a byte that names its group (shard/follow/follow.h). */
#define COMMAND_FOLLOW     "FOLLOW"
/* SLOT. Drops it. */
#define COMMAND_RELEASE    "RELEASE"

#endif
