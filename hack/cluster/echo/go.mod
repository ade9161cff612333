module easegress/hack/cluster/echo

go 1.27.0
