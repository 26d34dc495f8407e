// SPDX-License-Identifier: Apache-2.0
//
//! foca (SWIM) behind C. Time advances in the host's ticks. foca's errors concern single stale or
//! malformed packets, which a gossip protocol drops.

use crate::Slice;
use foca::{AccumulatingRuntime, Config, Foca, Identity, NoCustomBroadcast, PostcardCodec, Timer};
use rand::{rngs::SmallRng, SeedableRng};
use serde::{Deserialize, Serialize};
use std::{ffi::c_void, time::Duration};

const TICK: Duration = Duration::from_millis(1);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Peer {
    id: u32,
    /// Rises when the node restarts, or learns that it was declared down.
    generation: u64,
}

impl Identity for Peer {
    type Addr = u32;

    fn renew(&self) -> Option<Self> {
        Some(Self {
            id: self.id,
            generation: self.generation + 1,
        })
    }

    fn addr(&self) -> u32 {
        self.id
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.generation > other.generation
    }
}

type GossipSend = extern "C" fn(*mut c_void, u32, Slice<u8>);

struct Gossip {
    foca: Foca<Peer, PostcardCodec, SmallRng, NoCustomBroadcast>,
    runtime: AccumulatingRuntime<Peer>,
    now: Duration,
    timers: Vec<(Duration, Timer<Peer>)>,
    send: GossipSend,
    arg: *mut c_void,
}

impl Gossip {
    fn drain(&mut self) {
        while let Some((to, packet)) = self.runtime.to_send() {
            (self.send)(self.arg, to.id, Slice::new(&packet));
        }
        while let Some((delay, timer)) = self.runtime.to_schedule() {
            self.timers.push((self.now + delay, timer));
        }
        while self.runtime.to_notify().is_some() {}
    }
}

#[no_mangle]
extern "C" fn gossip_new(
    id: u32,
    generation: u64,
    send: GossipSend,
    arg: *mut c_void,
) -> Box<Gossip> {
    let config = Config {
        probe_period: TICK * 4,
        probe_rtt: TICK * 2,
        suspect_to_down_after: TICK * 20,
        remove_down_after: TICK * 100,
        notify_down_members: true,
        ..Config::simple()
    };
    let rng = SmallRng::seed_from_u64(generation);
    Box::new(Gossip {
        foca: Foca::new(Peer { id, generation }, config, rng, PostcardCodec),
        runtime: AccumulatingRuntime::new(),
        now: Duration::ZERO,
        timers: Vec::new(),
        send,
        arg,
    })
}

#[no_mangle]
extern "C" fn gossip_free(_: Option<Box<Gossip>>) {}

#[no_mangle]
extern "C" fn gossip_tick(gossip: &mut Gossip) {
    gossip.now += TICK;
    while let Some(at) = gossip.timers.iter().position(|(due, _)| *due <= gossip.now) {
        let (_, timer) = gossip.timers.remove(at);
        let _ = gossip.foca.handle_timer(timer, &mut gossip.runtime);
    }
    gossip.drain();
}

#[no_mangle]
extern "C" fn gossip_receive(gossip: &mut Gossip, packet: Slice<u8>) {
    let _ = gossip.foca.handle_data(packet.items(), &mut gossip.runtime);
    gossip.drain();
}

#[no_mangle]
extern "C" fn gossip_announce(gossip: &mut Gossip, id: u32) {
    let _ = gossip
        .foca
        .announce(Peer { id, generation: 0 }, &mut gossip.runtime);
    gossip.drain();
}

#[no_mangle]
extern "C" fn gossip_is_live(gossip: &Gossip, id: u32) -> bool {
    gossip
        .foca
        .iter_members()
        .any(|member| member.id().id == id)
}
