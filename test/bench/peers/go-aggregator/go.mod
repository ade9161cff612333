module go-aggregator

go 1.26.8
