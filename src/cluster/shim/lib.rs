// SPDX-License-Identifier: Apache-2.0
//
//! C bindings of raft-rs and foca, without I/O or threads. shim.h declares the functions and states
//! their contracts; every pointer that C passes must be valid for the duration of the call.

mod consensus;
mod gossip;

/// A borrowed C array; `Slice<u8>` is C's `Str`.
#[repr(C)]
struct Slice<T> {
    ptr: *const T,
    len: usize,
}

impl<T> Slice<T> {
    fn new(items: &[T]) -> Self {
        Self {
            ptr: items.as_ptr(),
            len: items.len(),
        }
    }

    fn items(&self) -> &[T] {
        if self.len == 0 {
            return &[];
        }
        // SAFETY: C keeps `len` items at `ptr` until the call that passed them returns.
        unsafe { std::slice::from_raw_parts(self.ptr, self.len) }
    }
}
