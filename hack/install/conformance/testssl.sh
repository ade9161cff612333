#!/usr/bin/env bash
# Installs testssl.sh, which judges a TLS port, from Debian; prints its command. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

if ! command -v testssl >/dev/null; then
  apt_install --no-install-recommends testssl.sh openssl procps
fi
command -v testssl
