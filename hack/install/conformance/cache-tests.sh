#!/usr/bin/env bash
# Installs http-cache-tests outside the tree; prints its folder. Safe to run again.
set -euo pipefail

version=0.4.5
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/cache-tests-$version"
folder="$cache/node_modules/http-cache-tests"
mkdir -p "$cache"

if ! [ -f "$folder/cli.mjs" ]; then
  npm install --prefix "$cache" --ignore-scripts --no-audit --no-fund "http-cache-tests@$version" >&2
fi

echo "$folder"
