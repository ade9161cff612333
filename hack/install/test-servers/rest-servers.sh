#!/usr/bin/env bash
# Installs json-server and httpbin outside the tree, and prints their folder. Safe to run again.
set -euo pipefail

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/rest-servers-1"
if ! [ -e "$cache/complete" ]; then
  python3 -m venv "$cache"
  "$cache/bin/pip" install --quiet --no-compile httpbin==0.10.4 >&2
  npm install --prefix "$cache" --ignore-scripts --no-audit --no-fund --loglevel=error json-server@0.17.4 >&2
  touch "$cache/complete"
fi
echo "$cache"
