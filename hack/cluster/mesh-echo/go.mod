module easegress/hack/cluster/mesh-echo

go 1.27.0
