// SPDX-License-Identifier: Apache-2.0
//
// Hugging Face's tokenizers behind the C interface of func/model/tokenizer.h, which has the
// contracts. The library panics on some malformed configurations, so each call catches that.
#![allow(clippy::missing_safety_doc)]

use std::panic::{catch_unwind, AssertUnwindSafe};
use std::{ptr, slice, str};
use tokenizers::{Result, Tokenizer, TruncationParams};

fn guarded<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| Err("the tokenizer failed".into()))
}

unsafe fn report(error: &tokenizers::Error, out: *mut u8, room: usize) {
    let text = error.to_string();
    let fits = |end: &usize| text.is_char_boundary(*end);
    let length = (0..room).rev().find(fits).unwrap_or(0);
    ptr::copy_nonoverlapping(text.as_ptr(), out, length);
    *out.add(length) = 0;
}

#[no_mangle]
pub unsafe extern "C" fn tokenizer_new(
    json: *const u8,
    bytes: usize,
    tokens_max: u32,
    message: *mut u8,
    room: usize,
) -> *mut Tokenizer {
    std::panic::set_hook(Box::new(|_| {}));
    let made = guarded(|| {
        let mut tokenizer = Tokenizer::from_bytes(slice::from_raw_parts(json, bytes))?;
        let truncation = TruncationParams {
            max_length: tokens_max as usize,
            ..Default::default()
        };
        tokenizer.with_padding(None).with_truncation(Some(truncation))?;
        Ok(tokenizer)
    });
    match made {
        Ok(tokenizer) => Box::into_raw(Box::new(tokenizer)),
        Err(error) => {
            report(&error, message, room);
            ptr::null_mut()
        }
    }
}

#[no_mangle]
pub unsafe extern "C" fn tokenizer_encode(
    tokenizer: &Tokenizer,
    text: *const u8,
    bytes: usize,
    out: *mut [u32; 2],
    count: &mut u32,
    message: *mut u8,
    room: usize,
) -> bool {
    let encoded = guarded(|| {
        let encoding = tokenizer.encode_fast(str::from_utf8(slice::from_raw_parts(text, bytes))?, true)?;
        if encoding.len() > *count as usize {
            return Err("the tokenizer adds more tokens than the model takes".into());
        }
        for (at, (id, kind)) in encoding.get_ids().iter().zip(encoding.get_type_ids()).enumerate() {
            *out.add(at) = [*id, *kind];
        }
        Ok(encoding.len() as u32)
    });
    match encoded {
        Ok(length) => {
            *count = length;
            true
        }
        Err(error) => {
            report(&error, message, room);
            false
        }
    }
}

#[no_mangle]
pub unsafe extern "C" fn tokenizer_free(tokenizer: *mut Tokenizer) {
    if !tokenizer.is_null() {
        drop(Box::from_raw(tokenizer));
    }
}
