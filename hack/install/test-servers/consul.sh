#!/usr/bin/env bash
# Installs Consul outside the tree, from conda-forge, and prints the path of the program. Safe to run again.
set -euo pipefail

version=1.7.3
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/consul-$version"
if ! [ -x "$cache/bin/consul" ]; then
  command -v micromamba >/dev/null || { echo 'Consul needs micromamba, which is not installed' >&2; exit 1; }
  micromamba create -y -q -p "$cache" -c conda-forge --no-deps "consul=$version" >&2
fi
echo "$cache/bin/consul"
