#!/usr/bin/env bash
# Installs OpenLDAP's server slapd outside the tree; prints the folder that has it. Safe to run again. It comes in Debian's
# packages, which are unpacked and not installed: that would start a server.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/slapd"
libraries="libargon2-1 libldap-2.5-0 libltdl7 libodbc2 libperl5.36 libsasl2-2 libwrap0"
if ! [ -x "$cache/slapd" ]; then
  # shellcheck disable=SC2086 -- a list
  apt_unpack "$cache/unpacked" slapd $libraries
  cd "$cache"
  cat >slapd <<SCRIPT
#!/bin/sh
LD_LIBRARY_PATH=\$(echo $cache/unpacked/usr/lib/*-linux-gnu) exec $cache/unpacked/usr/sbin/slapd "\$@"
SCRIPT
  chmod +x slapd
fi
"$cache/slapd" -VV 2>/dev/null
echo "$cache"
