#!/usr/bin/env bash
# Builds Knative's conformance suite for ingresses outside the tree, and prints the folder with the results: the program
# `conformance`, the programs of its test images, and Knative's CRD `ingress.yaml`. Safe to run again. The first build takes
# about three minutes.
set -euo pipefail
. "$(dirname "$0")/build-suite.sh"
cd "$(dirname "$0")/tools/knative"

module=knative.dev/networking
build() {
  nice go test -c -vet=off -tags e2e "${flags[@]}" -o "$1/conformance" "$module/test/conformance/ingress"
  nice go build "${flags[@]}" -o "$1/" "$module"/test/test_images/{runtime,httpproxy,timeout,wsserver,retry,grpc-ping}
  cp "$(go list -m -f '{{.Dir}}' "$module")/config/ingress.yaml" "$1/"
}
build_suite knative-suite build
