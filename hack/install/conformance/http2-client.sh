#!/usr/bin/env bash
# Installs the origins of the suite `http2-client`: nghttpd from Debian, and a small server of Go's net/http, built
# outside the tree. Prints their commands, nghttpd first. Safe to run again.
set -euo pipefail
cd "$(dirname "$0")/../../../test/conformance/http2-client"

PATH="$PATH:/usr/sbin"
if ! command -v nghttpd >/dev/null; then
  apt-get update -qq >&2
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends nghttp2-server >&2
fi
command -v nghttpd

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/http2-client"
mkdir -p "$cache"
sum=$(cat main.go go.mod | sha256sum | cut -c1-16)
binary="$cache/go-origin-$sum"
[ -x "$binary" ] || go build -o "$binary" . >&2
echo "$binary"
