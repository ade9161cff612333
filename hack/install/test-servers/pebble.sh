#!/usr/bin/env bash
# Builds Pebble, the test CA of Let's Encrypt, and its DNS server outside the tree, and prints their folder. Safe to run again.
set -euo pipefail

version=2.10.3
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/pebble-$version"
if ! [ -x "$cache/pebble" ] || ! [ -x "$cache/pebble-challtestsrv" ]; then
  CGO_ENABLED=0 GOBIN="$cache" go install "github.com/letsencrypt/pebble/v2/cmd/...@v$version" >&2
fi
echo "$cache"
