#!/usr/bin/env bash
# Installs etcd outside the tree and prints the path of the program. Safe to run again. Debian's package is unpacked and
# not installed: that would start a server. ETCD names another program.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

if [ -n "${ETCD:-}" ]; then echo "$ETCD"; exit 0; fi
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/etcd"
if ! [ -x "$cache/usr/bin/etcd" ]; then
  apt_unpack "$cache" etcd-server
fi
echo "$cache/usr/bin/etcd"
