module go-aggregator

go 1.27.0
