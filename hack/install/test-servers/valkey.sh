#!/usr/bin/env bash
# Installs Valkey outside the tree, from conda-forge, and prints the path of the server. Safe to run again.
set -euo pipefail

version=9.1.0
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/valkey-$version"
if ! [ -x "$cache/bin/valkey-server" ]; then
  command -v micromamba >/dev/null || { echo 'Valkey needs micromamba, which is not installed' >&2; exit 1; }
  micromamba create -y -q -p "$cache" -c conda-forge "valkey-server=$version" >&2
fi
echo "$cache/bin/valkey-server"
