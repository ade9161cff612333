#!/usr/bin/env bash
# Builds the Gateway API's conformance suite outside the tree, and prints the folder with the results: the program
# `conformance`, its backend `echo-basic`, and the CRDs of both channels in `crds`. Safe to run again. The first build takes
# about four minutes. The folder is named after go.sum, which fixes every source.
set -euo pipefail
cd "$(dirname "$0")/tools/gateway-api"

module=sigs.k8s.io/gateway-api
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/gateway-suite"
suite="$cache/$(sha256sum go.sum | cut -c1-12)"
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if ! [ -d "$suite" ]; then
  export CGO_ENABLED=0 GOFLAGS=-trimpath GOTOOLCHAIN=local
  # Without inlining the compiler needs less time.
  flags=(-gcflags 'all=-l -dwarf=false' -ldflags '-s -w')
  rm -rf "$cache/new" && mkdir "$cache/new"
  nice go test -c -vet=off "${flags[@]}" -o "$cache/new/conformance" "$module/conformance" >&2
  nice go build "${flags[@]}" -o "$cache/new/" "$module/conformance/echo-basic" >&2
  cp -R "$(go list -m -f '{{.Dir}}' "$module")/config/crd" "$cache/new/crds"
  # Go keeps its modules read-only.
  chmod -R u+w "$cache/new/crds"
  # Moved into place whole, so that an interrupted build leaves nothing that looks complete.
  mv "$cache/new" "$suite"
fi
echo "$suite"
