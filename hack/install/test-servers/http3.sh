#!/usr/bin/env bash
# Installs curl and ngtcp2's gtlsclient with HTTP/3 from Debian 13, outside the tree.
# Prints the folder with their commands. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"
PATH="$PATH:/usr/sbin"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/http3-1"
mkdir -p "$cache/bin"
exec 9>"$cache/lock"
flock 9
if ! [ -e "$cache/complete" ]; then
  if ! hash debootstrap 2>/dev/null; then
    apt_install debootstrap
  fi
  system="$cache/trixie"
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sort -u | head -n 1)
  debootstrap --variant=minbase --download-only --include=curl,ngtcp2-client trixie "$system" "$mirror" >/dev/null
  for package in "$system"/var/cache/apt/archives/*.deb; do dpkg-deb -x "$package" "$system"; done
  libraries="$system/usr/lib/$(uname -m)-linux-gnu"
  for program in bin/curl bin/gtlsclient; do
    printf '#!/bin/sh\nexec %q --library-path %q %q "$@"\n' "$libraries"/ld-linux-*.so.* "$libraries" "$system/usr/$program" |
      install /dev/stdin "$cache/bin/${program#*/}"
  done
  touch "$cache/complete"
fi
echo "$cache/bin"
