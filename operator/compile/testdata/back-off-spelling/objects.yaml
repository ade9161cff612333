# proves: `Exponential`, as Easegress's documentation writes it, makes the delay grow.
kind: Pipeline
metadata: {name: shop}
spec:
  resilience: [{name: again, kind: Retry, backOffPolicy: Exponential}]
  filters:
    - {name: proxy, kind: Proxy, pools: [{servers: [{url: 'http://127.0.0.1:9001'}], retryPolicy: again}]}
