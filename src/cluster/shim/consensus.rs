// SPDX-License-Identifier: Apache-2.0
//
//! raft-rs behind C: the log and the network are callbacks of the host.

use crate::Slice;
use raft::eraftpb::{
    ConfChange, ConfChangeType, ConfState, Entry, EntryType, HardState, Message, MessageType,
    Snapshot,
};
use raft::{Config, GetEntriesContext, RaftState, RawNode, StateRole, Storage, StorageError};
use std::ffi::c_void;

const MESSAGE_BYTES_MAX: u64 = 512 << 10;
const COMMITTED_BYTES_MAX: u64 = 8 << 20;
const ENTRY_OVERHEAD_BYTES: u64 = 64;
const INFLIGHT_MAX: usize = 32;

/// What a peer may send. Proposals are never forwarded, and snapshots travel outside Raft.
const PEER_MESSAGES: [MessageType; 11] = [
    MessageType::MsgAppend,
    MessageType::MsgAppendResponse,
    MessageType::MsgRequestVote,
    MessageType::MsgRequestVoteResponse,
    MessageType::MsgHeartbeat,
    MessageType::MsgHeartbeatResponse,
    MessageType::MsgTimeoutNow,
    MessageType::MsgReadIndex,
    MessageType::MsgReadIndexResp,
    MessageType::MsgRequestPreVote,
    MessageType::MsgRequestPreVoteResponse,
];

#[repr(C)]
struct RaftEntry {
    index: u64,
    term: u64,
    is_config: bool,
    data: Slice<u8>,
}

#[repr(C)]
struct RaftMessage {
    kind: u8,
    reject: bool,
    to: u64,
    from: u64,
    term: u64,
    log_term: u64,
    index: u64,
    commit: u64,
    commit_term: u64,
    reject_hint: u64,
    context: Slice<u8>,
    entries: Slice<RaftEntry>,
}

#[repr(C)]
#[derive(Clone, Copy)]
struct RaftSeat {
    id: u64,
    is_member: bool,
    is_voter: bool,
}

#[repr(C)]
struct RaftHardState {
    term: u64,
    vote: u64,
    commit: u64,
}

#[repr(C)]
struct RaftStatus {
    term: u64,
    leader: u64,
    commit: u64,
    last_index: u64,
    applied: u64,
    is_leader: bool,
    is_transferring: bool,
    has_pending_config: bool,
}

#[repr(C)]
#[derive(Clone, Copy)]
struct ConsensusHost {
    arg: *mut c_void,
    first_index: extern "C" fn(*mut c_void) -> u64,
    last_index: extern "C" fn(*mut c_void) -> u64,
    term: extern "C" fn(*mut c_void, u64) -> u64,
    entry: extern "C" fn(*mut c_void, u64) -> RaftEntry,
    needs_snapshot: extern "C" fn(*mut c_void, u64),
    send: extern "C" fn(*mut c_void, &RaftMessage),
    restore: extern "C" fn(*mut c_void),
    persist: extern "C" fn(*mut c_void, &RaftHardState, *const RaftEntry, usize) -> bool,
    committed: extern "C" fn(*mut c_void, &RaftEntry) -> RaftSeat,
    read_ready: extern "C" fn(*mut c_void, Slice<u8>, u64),
}

struct HostLog {
    host: ConsensusHost,
    initial: RaftState,
}

type Consensus = RawNode<HostLog>;

// raft-rs parses the data of a configuration entry, so the host's bytes travel as its context.
fn import_entry(from: &RaftEntry) -> Entry {
    let mut entry = Entry {
        index: from.index,
        term: from.term,
        ..Default::default()
    };
    let bytes = from.data.items().to_vec().into();
    if from.is_config {
        entry.entry_type = EntryType::EntryConfChange;
        entry.context = bytes;
    } else {
        entry.data = bytes;
    }
    entry
}

fn export_entry(entry: &Entry) -> RaftEntry {
    let is_config = entry.entry_type == EntryType::EntryConfChange;
    let data = Slice::new(if is_config {
        &entry.context
    } else {
        &entry.data
    });
    RaftEntry {
        index: entry.index,
        term: entry.term,
        is_config,
        data,
    }
}

fn conf_state(seats: &[RaftSeat]) -> ConfState {
    let ids = |voter: bool| {
        seats
            .iter()
            .filter(move |s| s.is_voter == voter)
            .map(|s| s.id)
    };
    ConfState::from((ids(true), ids(false)))
}

impl Storage for HostLog {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low < self.first_index()? {
            return Err(StorageError::Compacted.into());
        }
        let mut room = max_size.into().unwrap_or(u64::MAX);
        let mut entries = Vec::new();
        for index in low..high {
            let entry = (self.host.entry)(self.host.arg, index);
            let bytes = entry.data.len as u64 + ENTRY_OVERHEAD_BYTES;
            if bytes > room && index > low {
                break;
            }
            room = room.saturating_sub(bytes);
            entries.push(import_entry(&entry));
        }
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        if index + 1 < self.first_index()? {
            Err(StorageError::Compacted.into())
        } else if index > self.last_index()? {
            Err(StorageError::Unavailable.into())
        } else {
            Ok((self.host.term)(self.host.arg, index))
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok((self.host.first_index)(self.host.arg))
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok((self.host.last_index)(self.host.arg))
    }

    fn snapshot(&self, _: u64, to: u64) -> raft::Result<Snapshot> {
        (self.host.needs_snapshot)(self.host.arg, to);
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

#[no_mangle]
extern "C" fn consensus_new(
    host: &ConsensusHost,
    id: u64,
    election_ticks: usize,
    state: &RaftHardState,
    seats: Slice<RaftSeat>,
) -> Option<Box<Consensus>> {
    let config = Config {
        id,
        election_tick: election_ticks,
        heartbeat_tick: 1,
        applied: state.commit,
        max_size_per_msg: MESSAGE_BYTES_MAX,
        max_inflight_msgs: INFLIGHT_MAX,
        max_committed_size_per_ready: COMMITTED_BYTES_MAX,
        check_quorum: true,
        pre_vote: true,
        skip_bcast_commit: true,
        ..Default::default()
    };
    let hard = HardState {
        term: state.term,
        vote: state.vote,
        commit: state.commit,
        ..Default::default()
    };
    let log = HostLog {
        host: *host,
        initial: RaftState::new(hard, conf_state(seats.items())),
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&config, log, &logger).ok().map(Box::new)
}

#[no_mangle]
extern "C" fn consensus_free(_: Option<Box<Consensus>>) {}

#[no_mangle]
extern "C" fn consensus_step(node: &mut Consensus, from: &RaftMessage) -> bool {
    let Some(msg_type) = PEER_MESSAGES
        .into_iter()
        .find(|kind| *kind as u8 == from.kind)
    else {
        return false;
    };
    // raft-rs 0.7 lets a late rejection move next_idx to or below matched (upstream issue 557).
    let rejects =
        msg_type == MessageType::MsgAppendResponse && from.reject && from.term == node.raft.term;
    let matched = consensus_matched(node, from.from);
    if rejects && from.index <= matched {
        return false;
    }
    let message = Message {
        msg_type,
        to: from.to,
        from: from.from,
        term: from.term,
        log_term: if rejects && from.reject_hint < matched {
            0
        } else {
            from.log_term
        },
        index: from.index,
        commit: from.commit,
        commit_term: from.commit_term,
        reject: from.reject,
        reject_hint: if rejects {
            from.reject_hint.max(matched)
        } else {
            from.reject_hint
        },
        context: from.context.items().to_vec().into(),
        entries: from.entries.items().iter().map(import_entry).collect(),
        ..Default::default()
    };
    let accepted = node.step(message).is_ok();
    if let Some(progress) = node.raft.mut_prs().get_mut(from.from) {
        progress.next_idx = progress.next_idx.max(progress.matched + 1);
    }
    accepted
}

#[no_mangle]
extern "C" fn consensus_restore(
    node: &mut Consensus,
    index: u64,
    term: u64,
    seats: Slice<RaftSeat>,
) -> bool {
    let mut message = Message {
        msg_type: MessageType::MsgSnapshot,
        to: node.raft.id,
        from: node.raft.leader_id,
        term: node.raft.term,
        ..Default::default()
    };
    let metadata = message.mut_snapshot().mut_metadata();
    metadata.index = index;
    metadata.term = term;
    metadata.set_conf_state(conf_state(seats.items()));
    node.raft.state == StateRole::Follower
        && message.from != 0
        && term <= node.raft.term
        && node.step(message).is_ok()
}

#[no_mangle]
extern "C" fn consensus_propose(node: &mut Consensus, is_config: bool, data: Slice<u8>) -> bool {
    let entry = import_entry(&RaftEntry {
        index: 0,
        term: 0,
        is_config,
        data,
    });
    let message = Message {
        msg_type: MessageType::MsgPropose,
        from: node.raft.id,
        entries: vec![entry].into(),
        ..Default::default()
    };
    node.raft.state == StateRole::Leader && node.raft.step(message).is_ok()
}

fn send(host: &ConsensusHost, messages: Vec<Message>) {
    for message in messages {
        let entries: Vec<RaftEntry> = message.entries.iter().map(export_entry).collect();
        let exported = RaftMessage {
            kind: message.msg_type as u8,
            reject: message.reject,
            to: message.to,
            from: message.from,
            term: message.term,
            log_term: message.log_term,
            index: message.index,
            commit: message.commit,
            commit_term: message.commit_term,
            reject_hint: message.reject_hint,
            context: Slice::new(&message.context),
            entries: Slice::new(&entries),
        };
        (host.send)(host.arg, &exported);
    }
}

fn commit(host: &ConsensusHost, entries: Vec<Entry>, changes: &mut Vec<RaftSeat>) {
    let seats = entries
        .iter()
        .map(|entry| (host.committed)(host.arg, &export_entry(entry)));
    changes.extend(seats.filter(|seat| seat.id != 0));
}

#[no_mangle]
extern "C" fn consensus_process(node: &mut Consensus) -> bool {
    let host = node.store().host;
    while node.has_ready() {
        let mut ready = node.ready();
        let mut changes = Vec::new();
        let state = RaftHardState {
            term: node.raft.term,
            vote: node.raft.vote,
            commit: node.raft.raft_log.applied,
        };
        commit(&host, ready.take_committed_entries(), &mut changes);
        send(&host, ready.take_messages());
        if !ready.snapshot().is_empty() {
            (host.restore)(host.arg);
        }
        let entries: Vec<RaftEntry> = ready.entries().iter().map(export_entry).collect();
        if ready.must_sync() && !(host.persist)(host.arg, &state, entries.as_ptr(), entries.len()) {
            return false;
        }
        send(&host, ready.take_persisted_messages());
        let reads = ready.take_read_states();
        let mut rest = node.advance_append(ready);
        commit(&host, rest.take_committed_entries(), &mut changes);
        send(&host, rest.take_messages());
        for seat in changes {
            let change_type = match (seat.is_member, seat.is_voter) {
                (false, _) => ConfChangeType::RemoveNode,
                (true, false) => ConfChangeType::AddLearnerNode,
                (true, true) => ConfChangeType::AddNode,
            };
            let change = ConfChange {
                change_type,
                node_id: seat.id,
                ..Default::default()
            };
            node.apply_conf_change(&change)
                .expect("a committed change of one seat is valid");
        }
        node.advance_apply();
        for read in reads {
            (host.read_ready)(host.arg, Slice::new(&read.request_ctx), read.index);
        }
    }
    true
}

#[no_mangle]
extern "C" fn consensus_status(node: &Consensus) -> RaftStatus {
    let raft = &node.raft;
    RaftStatus {
        term: raft.term,
        leader: raft.leader_id,
        commit: raft.raft_log.committed,
        last_index: raft.raft_log.last_index(),
        applied: raft.raft_log.applied,
        is_leader: raft.state == StateRole::Leader,
        is_transferring: raft.lead_transferee.is_some(),
        has_pending_config: raft.has_pending_conf(),
    }
}

#[no_mangle]
extern "C" fn consensus_matched(node: &Consensus, id: u64) -> u64 {
    node.raft
        .prs()
        .get(id)
        .map_or(0, |progress| progress.matched)
}

#[no_mangle]
extern "C" fn consensus_tick(node: &mut Consensus) {
    node.tick();
}

#[no_mangle]
extern "C" fn consensus_ping(node: &mut Consensus) {
    node.ping();
}

#[no_mangle]
extern "C" fn consensus_campaign(node: &mut Consensus) {
    if node.raft.promotable() {
        node.campaign().expect("a local message is always accepted");
    }
}

#[no_mangle]
extern "C" fn consensus_forget_leader(node: &mut Consensus) {
    if node.raft.state == StateRole::Follower {
        node.raft.leader_id = 0;
    }
}

#[no_mangle]
extern "C" fn consensus_read_index(node: &mut Consensus, context: Slice<u8>) {
    node.read_index(context.items().to_vec());
}

#[no_mangle]
extern "C" fn consensus_transfer(node: &mut Consensus, id: u64) {
    node.transfer_leader(id);
}

#[no_mangle]
extern "C" fn consensus_unreachable(node: &mut Consensus, id: u64) {
    node.report_unreachable(id);
}
