#!/usr/bin/env bash
# Installs BIND's `named`, `dig` and `nsupdate` outside the tree, and prints their folder. Safe to run again. Debian's packages are unpacked
# and not installed: that would start a server.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/bind"
libraries=(libedit2 libfstrm0 libicu72 libjemalloc2 libjson-c5 liblmdb0 libmaxminddb0 libnghttp2-14 libprotobuf-c1 libuv1 libxml2)
if ! [ -x "$cache/nsupdate" ]; then
  apt_unpack "$cache/unpacked" bind9 bind9-dnsutils bind9-libs "${libraries[@]}"
  cd "$cache"
  for program in sbin/named bin/dig bin/nsupdate; do
    printf '#!/bin/sh\nLD_LIBRARY_PATH=%s exec %s "$@"\n' "$(echo "$cache"/unpacked/usr/lib/*-linux-gnu)" "$cache/unpacked/usr/$program" >"${program#*/}"
    chmod +x "${program#*/}"
  done
fi
echo "$cache"
