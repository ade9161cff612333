#!/usr/bin/env bash
# Unpacks Debian's microsocks, a SOCKS5 proxy, outside the tree and prints its path. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/microsocks"
if ! [ -x "$cache/usr/bin/microsocks" ]; then
  mkdir -p "$cache"
  cd "$cache"
  apt_update
  apt-get -qq -o APT::Sandbox::User=root download microsocks >&2
  dpkg-deb -x microsocks_*.deb .
  rm microsocks_*.deb
fi
echo "$cache/usr/bin/microsocks"
