#!/usr/bin/env bash
# oldest-kubernetes.sh COMMAND …: runs tests with the oldest Kubernetes that the chart accepts. It needs micromamba.
set -euo pipefail

version=1.31.4
prefix=${EASEGRESS_CACHE:-$HOME/.cache/easegress}/kubernetes-$version
[ -x "$prefix/bin/kube-apiserver" ] ||
  micromamba create -y -q -p "$prefix" -c conda-forge --no-deps kubernetes-{server,node,client}=$version >&2

# etcd, helm and CoreDNS keep their usual versions.
usual=$("$(dirname "$0")/build.sh" node)
assets=$(mktemp -d)
trap 'rm -rf "$assets"' EXIT
ln -s "$usual"/* "$assets"
ln -sf "$prefix"/bin/kube* "$assets"
"$assets/kube-apiserver" --version
KUBEBUILDER_ASSETS=$assets "$@"
