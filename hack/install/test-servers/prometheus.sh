#!/usr/bin/env bash
# Installs Prometheus and promtool outside the tree and prints their folder. Safe to run again. Debian's package is only
# unpacked, because installing it would start a server.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/prometheus"
if ! [ -x "$cache/prometheus" ]; then
  mkdir -p "$cache/unpacked"
  cd "$cache"
  apt_update
  apt-get -qq -o APT::Sandbox::User=root download prometheus >&2
  dpkg-deb -x prometheus_*.deb unpacked
  mv unpacked/usr/bin/promtool unpacked/usr/bin/prometheus .
  rm -rf unpacked prometheus_*.deb
fi
echo "$cache"
