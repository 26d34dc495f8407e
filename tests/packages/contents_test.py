# SPDX-License-Identifier: Apache-2.0
"""What the archives and wheels contain, and what they ask of the system."""

import re
import zipfile

from installed import ARCHS, ROOT, equal, expect, folder, output, unpack, web, wheel

# The limits of manylinux_2_28 (PEP 600). auditwheel cannot judge, since it takes a bundled libstdc++ for the system's.
VERSIONS_MAX = {"GLIBC": (2, 28), "GCC": (7, 0, 0)}
OF_THE_SYSTEM = {"libc.so.6", "libdl.so.2", "libgcc_s.so.1", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1",
                 "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}
MACHINES = {"x86_64": "X86-64", "aarch64": "AArch64"}
# Libraries whose package has another name.
PACKAGE_OF = {"com_err": "krb5", "crypt": "xcrypt", "crypto": "openssl", "ssl": "openssl", "gssapi_krb5": "krb5", "k5crypto": "krb5",
              "krb5support": "krb5", "cares": "c-ares", "icudata": "icu", "icui18n": "icu", "icuuc": "icu", "pcre2-8": "pcre2",
              "tinfo": "ncurses", "z": "zlib"}


def check_binary(file, arch, bundled):
    text = output("readelf", "--wide", "--file-header", "--segments", "--dynamic", "--version-info", "--dyn-syms", file)
    expect(MACHINES[arch] in text, f"{file} is not for {arch}")
    equal(set(re.findall(r"\(NEEDED\).*\[(.*)]", text)) - OF_THE_SYSTEM - bundled, set())
    for name, version in re.findall(r"Name: (GLIBC|GCC)_(\S+)\s+Flags", text):
        expect(version[0].isdigit() and tuple(map(int, version.split("."))) <= VERSIONS_MAX[name], f"{file} needs {name}_{version}")
    (path,) = re.findall(r"\(R(?:UN)?PATH\).*\[(.*)]", text)
    expect(re.fullmatch(r"\$ORIGIN[^:]*", path), f"{file} looks for libraries in {path}")
    expect(" UNIQUE " not in text, f"{file} has symbols that the whole process would share")
    if arch == "aarch64":  # some kernels have pages of 64 kB
        for offset, address in re.findall(r"LOAD +(\w+) (\w+)", text):
            expect((int(address, 16) - int(offset, 16)) % 65536 == 0, f"{file} is aligned for small pages")


def check_tree(root, arch, licences):
    bundled = {file.name for file in root.rglob("dbaspot-lib*")}
    binaries = 0
    for file in root.rglob("*"):
        content = file.read_bytes() if file.is_file() and not file.is_symlink() else b""
        # Rust's panic messages name generated sources, but nothing may be looked for in the build's folder.
        expect(not re.search(re.escape(bytes(ROOT)) + rb"/build/(?!portable/cargo/)", content), f"{file} names the build's folder")
        if content.startswith(b"\x7fELF"):
            check_binary(file, arch, bundled)
            binaries += 1
    expect(binaries > len(bundled) > 0, f"{binaries} binaries")
    licensed = [entry.name for entry in licences.iterdir() if entry.is_dir() and any(entry.iterdir())]
    for library in bundled:
        name = re.match(r"dbaspot-lib(.*)\.so", library)[1]
        expect(any(PACKAGE_OF.get(name, name) in entry for entry in licensed), f"{library} has no licence")
    expect(list(licences.glob("crates/tokenizers-*/LICENSE")), "the crates have no licences")


def test_archives(_):
    for arch in ARCHS:
        with folder() as home:
            prefix = unpack(home / "dbaspot", arch)
            check_tree(prefix, arch, prefix / "share/licenses/dbaspot")
            output("grep", "^ExecStart=/opt/dbaspot/bin/dbaspot", prefix / "lib/systemd/system/dbaspot.service")
            expect((prefix / "share/man/man1/dbaspot.1").stat().st_size, "the manual page is empty")


def test_wheels(_):
    for arch in ARCHS:
        with folder() as home, zipfile.ZipFile(wheel(arch)) as archive:
            archive.extractall(home)
            check_tree(home, arch, next(home.glob("*.dist-info/licenses")))


web.wire.main()
