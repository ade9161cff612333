#!/usr/bin/env bash
# Builds Knative's conformance suite for ingresses outside the tree, and prints the folder with the results: the program
# `conformance`, the programs of its test images, and Knative's CRD `ingress.yaml`. Safe to run again. The first build takes
# about three minutes. The folder is named after go.sum, which fixes every source.
set -euo pipefail
cd "$(dirname "$0")/tools/knative"

module=knative.dev/networking
cache="${EASEGRESS_CACHE:-$HOME/.cache/easegress}/knative-suite"
suite="$cache/$(sha256sum go.sum | cut -c1-12)"
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if ! [ -d "$suite" ]; then
  export CGO_ENABLED=0 GOFLAGS=-trimpath GOTOOLCHAIN=local
  # Without inlining the compiler needs less time.
  flags=(-gcflags 'all=-l -dwarf=false' -ldflags '-s -w')
  rm -rf "$cache/new" && mkdir "$cache/new"
  nice go test -c -vet=off -tags e2e "${flags[@]}" -o "$cache/new/conformance" "$module/test/conformance/ingress" >&2
  nice go build "${flags[@]}" -o "$cache/new/" "$module"/test/test_images/{runtime,httpproxy,timeout,wsserver,retry,grpc-ping} >&2
  cp "$(go list -m -f '{{.Dir}}' "$module")/config/ingress.yaml" "$cache/new/"
  # Moved into place whole, so that an interrupted build leaves nothing that looks complete.
  mv "$cache/new" "$suite"
fi
echo "$suite"
