#!/usr/bin/env bash
# Installs the origins of the suite `http2-client`: nghttpd from Debian, and a small server of Go's net/http, built
# outside the tree. Prints their commands, nghttpd first. Safe to run again.
set -euo pipefail
. "$(dirname "$0")/../apt.sh"
cd "$(dirname "$0")/../../../test/conformance/http2-client"

PATH="$PATH:/usr/sbin"
if ! command -v nghttpd >/dev/null; then
  apt_install --no-install-recommends nghttp2-server
fi
command -v nghttpd

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/http2-client"
mkdir -p "$cache"
sum=$(cat main.go go.mod | sha256sum | cut -c1-16)
binary="$cache/go-origin-$sum"
[ -x "$binary" ] || go build -o "$binary" . >&2
echo "$binary"
