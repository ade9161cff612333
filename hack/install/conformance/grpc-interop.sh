#!/usr/bin/env bash
# Builds client and server of grpc-go's interoperability tests outside the tree; prints their commands, the client
# first. Safe to run again.
set -euo pipefail

version=v1.85.0
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/grpc-interop-$version"
if ! [ -x "$cache/client" ] || ! [ -x "$cache/server" ]; then
  mkdir -p "$cache"
  GOBIN="$cache" go install "google.golang.org/grpc/interop/client@$version" "google.golang.org/grpc/interop/server@$version" >&2
fi
echo "$cache/client"
echo "$cache/server"
