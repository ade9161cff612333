#!/usr/bin/env bash
# Installs testssl.sh, which judges a TLS port, from Debian; prints its command. Safe to run again.
set -euo pipefail

if ! command -v testssl >/dev/null; then
  apt-get update -qq >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends testssl.sh openssl procps >&2
fi
command -v testssl
