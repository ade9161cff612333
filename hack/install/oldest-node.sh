#!/usr/bin/env bash
# Installs the oldest Node that the launcher accepts, and prints the folder of the program. Safe to run again.
set -euo pipefail

version=$(sed -n 's/.*Node \([0-9]*\) or newer is needed.*/\1.0.0/p' "$(dirname "$0")/../launcher/downloads.js")
package=$(command node -p '`node-${process.platform}-${process.arch}`.replace("darwin-arm64", "bin-$&")')
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/oldest-node-$version"
if ! [ -e "$cache/complete" ]; then
  mkdir -p "$cache"
  (cd "$cache" && tar xzf "$(npm pack -s "$package@$version")" package/bin/node && rm ./*.tgz && touch complete)
fi
echo "$cache/package/bin"
