#!/usr/bin/env bash
# Installs workerd, the runtime of Cloudflare Workers, outside the tree and prints the path of the program. Safe to run again.
set -euo pipefail

version=1.20261211.1
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/workerd-$version"
if ! [ -e "$cache/complete" ]; then
  mkdir -p "$cache"
  npm install --prefix "$cache" --ignore-scripts --no-audit --no-fund --loglevel=error "workerd@$version" >&2
  touch "$cache/complete"
fi
# npm installs only the build for this platform.
ls "$cache"/node_modules/@cloudflare/workerd-*/bin/workerd
