#!/usr/bin/env bash
# Installs Open Policy Agent outside the tree and prints the path of the program. Uses the build of conda-forge if
# micromamba is installed, and otherwise builds the Go module, which takes minutes. Safe to run again.
set -euo pipefail

# The proxy's `sprintf` and `yaml.*` follow this version. Later ones read YAML 1.2, which would change what policies decide.
version=1.15.1
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/opa-$version"
if ! [ -x "$cache/bin/opa" ]; then
  if command -v micromamba >/dev/null; then
    micromamba create -y -q -p "$cache" -c conda-forge --no-deps "opa=$version" >&2
  elif command -v go >/dev/null; then
    CGO_ENABLED=0 GOBIN="$cache/bin" go install "github.com/open-policy-agent/opa@v$version" >&2
  else
    echo 'opa needs micromamba or Go, and neither is installed' >&2
    exit 3
  fi
fi
echo "$cache/bin/opa"
