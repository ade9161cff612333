#!/usr/bin/env bash
# Installs tinyproxy outside the tree, and prints the path of the program. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/tinyproxy"
[ -x "$cache/usr/bin/tinyproxy" ] || apt_unpack "$cache" tinyproxy-bin
echo "$cache/usr/bin/tinyproxy"
