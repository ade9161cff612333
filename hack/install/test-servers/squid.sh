#!/usr/bin/env bash
# Installs Squid outside the tree, and prints the folder into which its packages are unpacked. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/squid"
[ -x "$cache/usr/sbin/squid" ] ||
  apt_unpack "$cache" squid squid-common squid-langpack libecap3 libltdl7 libnetfilter-conntrack3 libnfnetlink0
echo "$cache"
