#!/usr/bin/env bash
# `npm run test:cluster`: the tests over a whole Kubernetes of one node, which it installs and builds when it is missing.
# They run where the node runs, in namespaces of their own (namespaces.sh).
#
# With KUBECONFIG the tests use that cluster, from where we are. Its nodes must be able to pull EASEGRESS_IMAGE and
# EASEGRESS_ECHO_IMAGE, and something must give addresses to Services of type LoadBalancer. What takes a node apart fails
# there.
set -euo pipefail
cd "$(dirname "$0")/../.."

if [ -n "${KUBECONFIG:-}" ]; then
  PATH="$(hack/cluster/build.sh helm):$PATH" exec npx --no vitest run --project cluster "$@"
fi
hack/cluster/packages.sh
hack/cluster/build.sh node >/dev/null
# The namespaces have no network to fetch the modules of the suites from.
case "$*" in '' | *knative*) hack/cluster/knative-suite.sh >/dev/null ;; esac
case "$*" in '' | *gateway-api*) hack/cluster/gateway-suite.sh >/dev/null ;; esac
case "$*" in '' | *http3*) hack/cluster/go-program.sh test/support/clients/quic >/dev/null ;; esac
exec hack/cluster/namespaces.sh npx --no vitest run --project cluster "$@"
