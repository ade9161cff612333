// The CRDs for the benchmarks and for Flagger. They are one release behind those of the conformance suite
// (../gateway-suite), so that both releases are tested.
module easegress/hack/cluster/tools/gateway-api

go 1.26.0

require sigs.k8s.io/gateway-api v1.6.3
