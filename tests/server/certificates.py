# SPDX-License-Identifier: Apache-2.0
"""Certificates for a test, made by the openssl program in a directory of the test's own."""

import os
import ssl
import subprocess


class Certificates:
    """An authority, a server's certificate for localhost, and clients' certificates."""

    def __init__(self, directory):
        self.directory = directory
        # Python 3.13 refuses an authority without a key usage.
        self._openssl("req", "-x509", "-subj", "/CN=authority", "-keyout", "ca.key", "-out",
                      "ca.crt", "-addext", "keyUsage=critical,keyCertSign,cRLSign", *self._new_key())
        self.make("server", "localhost", "subjectAltName=DNS:localhost,IP:127.0.0.1")

    @staticmethod
    def _new_key():
        return ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")

    def _openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.directory, check=True,
                       capture_output=True, timeout=60)

    def make(self, file, name, extension="basicConstraints=CA:FALSE"):
        """FILE.crt and FILE.key, signed by the authority."""
        self._openssl("req", "-subj", f"/CN={name}", "-keyout", f"{file}.key", "-out",
                      f"{file}.csr", *self._new_key())
        with open(self.path("extension"), "w", encoding="ascii") as out:
            out.write(extension + "\n")
        self._openssl("x509", "-req", "-in", f"{file}.csr", "-CA", "ca.crt", "-CAkey", "ca.key",
                      "-CAcreateserial", "-extfile", "extension", "-out", f"{file}.crt")
        os.chmod(self.path(f"{file}.key"), 0o600)

    def path(self, file):
        """Where a file lies."""
        return os.path.join(self.directory, file)

    def flags(self, *more):
        """A server's flags."""
        return ("--ssl-cert-file", self.path("server.crt"), "--ssl-key-file",
                self.path("server.key"), *more)

    def context(self, client=None, version=None):
        """What a client connects with: it verifies the server, and may have a certificate."""
        context = ssl.create_default_context(cafile=self.path("ca.crt"))
        if client:
            context.load_cert_chain(self.path(f"{client}.crt"), self.path(f"{client}.key"))
        if version:
            context.maximum_version = version
        return context
