#!/usr/bin/env bash
# Installs slowhttptest, four slow attacks, from Debian; prints its command. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

if ! command -v slowhttptest >/dev/null; then
  apt_install --no-install-recommends slowhttptest
fi
command -v slowhttptest
