module easegress/hack/cluster/tools/gateway-suite

go 1.27.0

require (
	sigs.k8s.io/gateway-api v1.7.1
	sigs.k8s.io/gateway-api-conformance-images v0.2.0
	sigs.k8s.io/gateway-api/conformance v1.7.0
)
