#!/usr/bin/env bash
# Installs PostgreSQL outside the tree, from conda-forge, and prints the folder of its programs. Safe to run again.
set -euo pipefail

version=17
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/postgres-$version"
if ! [ -x "$cache/bin/psql" ]; then
  command -v micromamba >/dev/null || { echo 'PostgreSQL needs micromamba, which is not installed' >&2; exit 1; }
  micromamba create -y -q -p "$cache" -c conda-forge "postgresql=$version" >&2
fi
echo "$cache/bin"
