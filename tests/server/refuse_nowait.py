#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a program whose non-blocking reads all fail, as if the page cache had none of its files.

    tests/server/refuse_nowait.py PROGRAM [ARGUMENT...]
"""

import ctypes
import errno
import os
import platform
import struct
import sys

PREADV2 = {"x86_64": 327, "aarch64": 286}[platform.machine()]
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
LOAD_WORD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
RETURN_ERRNO, ALLOW = 0x0005_0000, 0x7FFF_0000
# A seccomp filter: each instruction is a code, two jumps and a constant.
FILTER = ((LOAD_WORD, 0, 0, 0), (JUMP_IF_EQUAL, 0, 1, PREADV2), (RETURN, 0, 0, RETURN_ERRNO | errno.EAGAIN),
          (RETURN, 0, 0, ALLOW))

code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in FILTER))
prctl = ctypes.CDLL(None, use_errno=True).prctl
zero = ctypes.c_ulong(0)
if prctl(PR_SET_NO_NEW_PRIVS, ctypes.c_ulong(1), zero, zero, zero) or \
        prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER), struct.pack("HP", len(FILTER), ctypes.addressof(code))):
    sys.exit(f"could not install a seccomp filter: {os.strerror(ctypes.get_errno())}")
os.execv(sys.argv[1], sys.argv[1:])
