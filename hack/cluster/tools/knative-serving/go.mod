module easegress/hack/cluster/tools/knative-serving

go 1.26.0

require knative.dev/serving v0.48.2
