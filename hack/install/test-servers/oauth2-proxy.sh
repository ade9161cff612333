#!/usr/bin/env bash
# Installs oauth2-proxy from conda-forge outside the tree and prints the path of the program. Safe to run again.
set -euo pipefail

version=7.15.1
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/oauth2-proxy-$version"
[ -x "$cache/bin/oauth2-proxy" ] || micromamba create -y -q -p "$cache" -c conda-forge --no-deps "oauth2-proxy=$version" >&2
echo "$cache/bin/oauth2-proxy"
