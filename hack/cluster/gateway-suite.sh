#!/usr/bin/env bash
# Builds the Gateway API's conformance suite outside the tree, and prints the folder with the results: the program
# `conformance`, its backend `echo-basic`, and the CRDs of both channels in `crds`. Safe to run again. The first build takes
# about four minutes.
set -euo pipefail
. "$(dirname "$0")/build-suite.sh"
cd "$(dirname "$0")/tools/gateway-suite"

module=sigs.k8s.io/gateway-api
build() {
  nice go test -c -vet=off "${flags[@]}" -o "$1/conformance" "$module/conformance"
  nice go build "${flags[@]}" -o "$1/" "$module-conformance-images/echo-basic"
  cp -R "$(go list -m -f '{{.Dir}}' "$module")/config/crd" "$1/crds"
  # Go keeps its modules read-only.
  chmod -R u+w "$1/crds"
}
build_suite gateway-suite build
