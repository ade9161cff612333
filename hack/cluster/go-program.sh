#!/usr/bin/env bash
# go-program.sh FOLDER: builds the Go program in FOLDER outside the tree; prints where it lies. Safe to run again.
set -euo pipefail
cd "$1"

cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/go-programs"
binary="$cache/$(basename "$PWD")-$(cat ./*.go go.mod | sha256sum | cut -c1-16)"
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if ! [ -x "$binary" ]; then
  CGO_ENABLED=0 GOFLAGS=-trimpath GOTOOLCHAIN=local go build -ldflags '-s -w' -o "$binary.new" . >&2
  mv "$binary.new" "$binary"
fi
echo "$binary"
