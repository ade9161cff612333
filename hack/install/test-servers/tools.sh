#!/usr/bin/env bash
# Installs what `npm run test:tools` needs, and prints the folders to add to the PATH. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/tools-1"
# Test files call this at the same time.
mkdir -p "$(dirname "$cache")"
exec 9>"$cache.lock"
flock 9
if ! [ -e "$cache/complete" ]; then
  command -v micromamba >/dev/null || { echo 'actionlint needs micromamba, which is not installed' >&2; exit 1; }
  micromamba create -y -q -p "$cache" -c conda-forge actionlint=1.7.12 shellcheck >&2
  npm install --prefix "$cache" --ignore-scripts --no-audit --no-fund --loglevel=error yaml-language-server@2.0.0 >&2
  touch "$cache/complete"
fi
if ! hash zsh fish buildah 2>/dev/null; then
  apt_install zsh fish buildah
fi
echo "$cache/bin:$cache/node_modules/.bin"
