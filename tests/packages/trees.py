# SPDX-License-Identifier: Apache-2.0
"""Small root file systems with Python, kept in build/trees, and commands that see nothing else."""

import os
import shutil

from installed import HOST, ROOT, folder, libgcc, output, sysroot

DEBIAN_ARCHS = {"x86_64": "amd64", "aarch64": "arm64"}
CONDA_PLATFORMS = {"x86_64": "linux-64", "aarch64": "linux-aarch64"}
PYTHONS = {"glibc-2.28": "3.12", "bookworm": "3.11", "trixie": "3.13"}


def make_debian(root, release, arch):
    """The packages are only unpacked, which needs neither root nor an emulator."""
    with folder() as state:
        apt = (ROOT / "tools/debian-apt", state, release, DEBIAN_ARCHS[arch])
        (state / "archives/partial").mkdir(parents=True)
        output(*apt, "update")
        output(*apt, "install", "--yes", "--download-only", "--no-install-recommends", "base-files", "python3", "libstdc++6", "tzdata")
        for package in sorted(state.glob("archives/*.deb")):
            output("dpkg-deb", "--extract", package, root)


def make_oldest(root, arch):
    """glibc 2.28 as conda-forge takes it from AlmaLinux 8. There are no time zones, and no libraries but Python's own."""
    output("micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge", "--no-pyc", "--always-copy",
           "--platform", CONDA_PLATFORMS[arch], "--prefix", root / "python", "--relocate-prefix", "/python",
           f"python={PYTHONS['glibc-2.28']}", "libstdcxx", env={**os.environ, "CONDA_OVERRIDE_GLIBC": "2.28"})
    shutil.copytree(sysroot(arch) / "lib64", root / "lib64", symlinks=True)
    shutil.copytree(sysroot(arch) / "usr/lib64/gconv", root / "usr/lib64/gconv")
    shutil.copy(libgcc(arch), root / "lib64")
    (root / "lib").symlink_to("lib64")


class Tree:
    """`home` appears as /home, and is the only folder that lasts."""

    def __init__(self, system, arch, home):
        self.arch, self.home = arch, home
        self.root = ROOT / f"build/trees/{system}-{arch}"
        self.python_version = PYTHONS[system]
        self.python = f"{'/python' if system == 'glibc-2.28' else '/usr'}/bin/python{self.python_version}"
        if (self.root / "complete").exists():
            return
        shutil.rmtree(self.root, ignore_errors=True)
        self.root.mkdir(parents=True)
        if system == "glibc-2.28":
            make_oldest(self.root, arch)
        else:
            make_debian(self.root, system, arch)
        for name in ("dev", "etc/ssl/certs", "home", "proc", "tmp"):
            (self.root / name).mkdir(parents=True, exist_ok=True)
        for name in ("qemu", "complete"):
            (self.root / name).touch()

    def command(self, *words, authorities=None):
        """`authorities` is the file of certificates that the system trusts."""
        trust = ["--ro-bind", authorities, "/etc/ssl/certs/ca-certificates.crt"] if authorities else []
        qemu = [] if self.arch == HOST else ["--ro-bind", shutil.which(f"qemu-{self.arch}-static"), "/qemu", "/qemu", "-cpu", "neoverse-n1"]
        return ["bwrap", "--die-with-parent", "--ro-bind", self.root, "/", "--dev", "/dev", "--proc", "/proc", "--tmpfs", "/tmp",
                "--tmpfs", "/etc/ssl/certs", *trust, "--bind", self.home, "/home", "--chdir", "/home", "--clearenv",
                "--setenv", "PYTHONPATH", "/home/site", "--setenv", "VAULT_TOKEN", "test", *qemu, *words]
