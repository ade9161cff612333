#!/usr/bin/env bash
# Installs Prometheus and promtool outside the tree and prints their folder. Safe to run again. Debian's package is only
# unpacked, because installing it would start a server.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/prometheus"
if ! [ -x "$cache/prometheus" ]; then
  apt_unpack "$cache/unpacked" prometheus
  cd "$cache"
  mv unpacked/usr/bin/promtool unpacked/usr/bin/prometheus .
  rm -rf unpacked
fi
echo "$cache"
