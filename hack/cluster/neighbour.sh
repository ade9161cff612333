#!/usr/bin/env bash
# neighbour.sh NAME: builds a program that runs beside the product in a cluster, outside the tree, and prints the folder with
# its binaries and manifests. Safe to run again. The first build of each takes two to five minutes.
#
#   network-policies   kube-network-policies, which enforces NetworkPolicies on a node
#   knative-serving    Knative Serving
#   cert-manager       the controller and the HTTP-01 solver of cert-manager
#   flagger            the controller of Flagger, which runs canary releases
#   controllers        Flux's helm-controller and external-dns. One module has both, so that their libraries are compiled once
#   argo-cd            Argo CD's application controller and repository server
set -euo pipefail
. "$(dirname "$0")/build-suite.sh"
cd "$(dirname "$0")/tools/$1"

folder() { go list -m -f '{{.Dir}}' "$1"; }

network-policies() {
  nice go build "${flags[@]}" -o "$1/kube-network-policies" sigs.k8s.io/kube-network-policies/cmd
}

knative-serving() {
  nice go build "${flags[@]}" -o "$1/" knative.dev/serving/cmd/{queue,activator,autoscaler,controller,webhook}
  cp -r --no-preserve=mode "$(folder knative.dev/serving)/config/core" "$1/"
  cp "$(folder knative.dev/networking)"/config/{certificate,domain-claim,ingress,serverlessservice}.yaml \
    "$(folder knative.dev/caching)/config/image.yaml" "$1/core/300-resources/"
}

cert-manager() {
  nice go build "${flags[@]}" -o "$1/cert-manager" .
  cp -r --no-preserve=mode "$(folder github.com/cert-manager/cert-manager)/deploy/crds" "$1/"
  cp -r --no-preserve=mode "$(folder sigs.k8s.io/gateway-api)/config/crd/standard" "$1/gateway-crds"
}

flagger() {
  nice go build "${flags[@]}" -o "$1/flagger" github.com/fluxcd/flagger/cmd/flagger
  go -C ../gateway-api mod download sigs.k8s.io/gateway-api
  cp -r --no-preserve=mode "$(cd ../gateway-api && folder sigs.k8s.io/gateway-api)/config/crd/standard" "$1/crds"
  cp --no-preserve=mode "$(folder github.com/fluxcd/flagger)/artifacts/flagger/crd.yaml" "$1/crds/flagger.yaml"
}

controllers() {
  nice go build "${flags[@]}" -o "$1/" github.com/fluxcd/helm-controller ./external-dns
  local sources
  sources=github.com/fluxcd/source-controller@$(go list -m -f '{{.Version}}' github.com/fluxcd/source-controller/api)
  go mod download "$sources"
  cp -r --no-preserve=mode "$(folder sigs.k8s.io/gateway-api)/config/crd/standard" "$1/crds"
  cp --no-preserve=mode {"$(folder github.com/fluxcd/helm-controller)","$(folder "$sources")"}/config/crd/bases/*.yaml "$1/crds"
}

argo-cd() {
  nice go build "${flags[@]}" -o "$1/argo-cd" .
  mkdir "$1/crds"
  local sources
  sources=$(folder github.com/argoproj/argo-cd/v3)
  cp --no-preserve=mode "$sources"/manifests/crds/*-crd.yaml "$1/crds"
  # The repository server runs this script for every commit.
  install "$sources/hack/git-verify-wrapper.sh" "$1"
}

build_suite "$1" "$1"
