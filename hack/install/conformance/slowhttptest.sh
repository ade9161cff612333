#!/usr/bin/env bash
# Installs slowhttptest, four slow attacks, from Debian; prints its command. Safe to run again.
set -euo pipefail

if ! command -v slowhttptest >/dev/null; then
  apt-get update -qq >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends slowhttptest >&2
fi
command -v slowhttptest
