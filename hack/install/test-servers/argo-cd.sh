#!/usr/bin/env bash
# Installs Argo CD's health checks and the Lua interpreter that it runs them with, outside the tree. Prints the folder, which
# has the program `glua` and the scripts in `checks`. Safe to run again.
set -euo pipefail

version=3.6.7
lua_version=1.1.2
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/argo-cd-$version"
if ! [ -x "$cache/glua" ]; then
  module=$(cd / && go mod download -json "github.com/argoproj/argo-cd/v3@v$version" |
    sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
  mkdir -p "$cache/checks"
  cp -R --no-preserve=mode "$module/resource_customizations/gateway.networking.k8s.io/." "$cache/checks"
  CGO_ENABLED=0 GOBIN="$cache" go install "github.com/yuin/gopher-lua/cmd/glua@v$lua_version" >&2
fi
echo "$cache"
