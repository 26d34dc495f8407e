# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
#
# Sourced by the commands in this folder: the private directory, and libpq's environment.
umask 077
private=${TMPDIR:-/tmp}/dbaspot
mkdir -p "$private"
export PGCONNECT_TIMEOUT=10

# For a key that others can read, which the server and libpq refuse.
copy_certificate() {
    mkdir -p "$1"
    cat "$TLS_DIR/tls.key" >"$1/tls.key"
    cat "$TLS_DIR/tls.crt" >"$1/tls.crt"
}

# With ssl_mutual every client needs a certificate. Otherwise none is shown: a server that has ssl_ca_file would refuse one
# of another authority.
use_client_certificate() {
    [ -n "${TLS_MUTUAL:-}" ] || return 0
    copy_certificate "$private/client"
    export PGSSLCERT=$private/client/tls.crt PGSSLKEY=$private/client/tls.key
}

log_in() {
    use_client_certificate
    PGPASSWORD=$(head -n 1 "$PASSWORD_FILE")
    export PGPASSWORD
}
