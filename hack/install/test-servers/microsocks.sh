#!/usr/bin/env bash
# Unpacks Debian's microsocks, a SOCKS5 proxy, outside the tree and prints its path. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/microsocks"
if ! [ -x "$cache/usr/bin/microsocks" ]; then
  apt_unpack "$cache" microsocks
fi
echo "$cache/usr/bin/microsocks"
