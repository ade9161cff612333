#!/usr/bin/env bash
# Installs etcd outside the tree and prints the path of the program. Safe to run again. Debian's package is unpacked and
# not installed: that would start a server. ETCD names another program.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

if [ -n "${ETCD:-}" ]; then echo "$ETCD"; exit 0; fi
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/etcd"
if ! [ -x "$cache/usr/bin/etcd" ]; then
  command -v apt-get >/dev/null || { echo 'etcd is installed from a Debian package, but apt-get is missing' >&2; exit 1; }
  mkdir -p "$cache"
  cd "$cache"
  download() { apt-get -qq -o APT::Sandbox::User=root download etcd-server >&2; }
  download || { apt_update && download; }
  dpkg-deb -x etcd-server_*.deb .
  rm -f ./*.deb
fi
echo "$cache/usr/bin/etcd"
