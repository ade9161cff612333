#!/usr/bin/env bash
# Installs skopeo, unpacks Debian's registry for images outside the tree, and prints its path. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

command -v skopeo >/dev/null || apt_install --no-install-recommends skopeo
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/docker-registry"
if ! [ -x "$cache/usr/bin/docker-registry" ]; then
  apt_unpack "$cache" docker-registry
fi
echo "$cache/usr/bin/docker-registry"
