module easegress/hack/cluster/tools/knative

go 1.25.0

require knative.dev/networking v0.0.0-20251217020127-11890a5dabea
