#!/usr/bin/env bash
# cluster-ring.sh RING …: runs tests over a whole Kubernetes, which it installs and builds when it is missing. They run where
# the node runs, in namespaces of their own (namespaces.sh). Further arguments go to vitest.
#
#   cluster      one node
#   nodes        three nodes that enforce NetworkPolicies
#   day          the same nodes without the chart, for test/stress/day/day.ts
#   neighbours   one node, with Knative Serving, cert-manager and Flagger
#   lifecycle    one node without the chart: `npm run deploy`, a restore, Argo CD, and a login through the life of a release
#   ipv6         one node that has only IPv6
#
# The version is the newest of other-kubernetes.sh, unless KUBEBUILDER_ASSETS names a folder with other programs.
#
# With KUBECONFIG the ring "cluster" uses that cluster instead. Its nodes must be able to pull EASEGRESS_IMAGE and
# EASEGRESS_ECHO_IMAGE, and something must give addresses to Services of type LoadBalancer. Tests that stop the programs
# of a node fail there.
set -euo pipefail
cd "$(dirname "$0")/../.."
ring=$1
shift

if [ "$ring" != cluster ]; then
  unset KUBECONFIG
elif [ -n "${KUBECONFIG:-}" ]; then
  PATH="$(hack/cluster/build.sh helm):$PATH" exec npx --no vitest run --project cluster "$@"
fi
[ -n "${KUBEBUILDER_ASSETS:-}" ] || exec hack/cluster/other-kubernetes.sh newest hack/cluster/cluster-ring.sh "$ring" "$@"
# Install everything first, because the tests run in namespaces without a network.
{
  hack/cluster/packages.sh
  hack/cluster/build.sh node
  hack/image/node-license.sh node_modules/node/bin/node
  hack/cluster/go-program.sh hack/cluster/echo
  hack/cluster/go-program.sh test/support/clients/quic
  case "$ring $*" in 'cluster ' | cluster*knative*) hack/cluster/knative-suite.sh ;; esac
  case "$ring $*" in 'cluster ' | cluster*gateway-api* | cluster*mesh*) hack/cluster/gateway-suite.sh ;; esac
  case "$ring $*" in 'cluster ' | cluster*own-code*) hack/install/test-servers/postgres.sh ;; esac
  case "$ring $*" in 'cluster ' | cluster*one-login*) for name in keycloak chromium; do hack/install/test-servers/$name.sh; done ;; esac
  case "$ring $*" in cluster*one-login*) go -C hack/cluster/tools/gateway-api mod download sigs.k8s.io/gateway-api ;; esac
  case $ring in
    nodes)
      hack/cluster/neighbour.sh network-policies
      for name in valkey mesh-programs; do hack/install/test-servers/$name.sh; done
      ;;
    day) hack/cluster/neighbour.sh network-policies ;;
    lifecycle)
      hack/cluster/build.sh helm4
      case "$*" in '' | *argo-cd*) hack/cluster/neighbour.sh argo-cd && hack/install/test-servers/valkey.sh ;; esac
      for name in image-registry docker; do hack/install/test-servers/$name.sh; done
      ;;
    neighbours)
      case "$*" in '' | *knative*) hack/cluster/neighbour.sh knative-serving ;; esac
      case "$*" in '' | *cert-manager*) hack/cluster/neighbour.sh cert-manager && hack/install/test-servers/pebble.sh ;; esac
      case "$*" in '' | *flagger*) hack/cluster/neighbour.sh flagger && hack/install/test-servers/prometheus.sh ;; esac
      ;;
    ipv6) export EASEGRESS_IPV6=1 ;;
  esac
} >/dev/null
exec hack/cluster/namespaces.sh npx --no vitest run --project "$ring" "$@"
