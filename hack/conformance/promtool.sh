#!/usr/bin/env bash
# Installs promtool, which lints metrics, outside the tree and prints its command. Safe to run again. Debian's
# Prometheus package is only unpacked, because installing it would start a server.
set -euo pipefail

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/promtool"
if ! [ -x "$cache/promtool" ]; then
  mkdir -p "$cache/unpacked"
  cd "$cache"
  apt-get update -qq >&2
  apt-get -qq -o APT::Sandbox::User=root download prometheus >&2
  dpkg-deb -x prometheus_*.deb unpacked
  mv unpacked/usr/bin/promtool promtool
  rm -rf unpacked prometheus_*.deb
fi
"$cache/promtool" --version >/dev/null
echo "$cache/promtool"
