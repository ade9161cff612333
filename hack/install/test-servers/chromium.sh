#!/usr/bin/env bash
# Prints the path of Chromium, and installs Debian's package if there is none. Safe to run again. Chromium needs over a
# hundred libraries and fonts, so it is installed on the system, unlike the other programs here. CHROMIUM names another.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

for name in "${CHROMIUM:-}" chromium chromium-browser google-chrome; do
  if [ -n "$name" ] && command -v "$name"; then exit 0; fi
done
if ! command -v apt-get >/dev/null || [ "$(id -u)" != 0 ]; then
  echo 'Chromium is missing. Install it, or set CHROMIUM to its path.' >&2
  exit 1
fi
apt_install --no-install-recommends chromium fonts-inter fonts-dejavu-core
command -v chromium
