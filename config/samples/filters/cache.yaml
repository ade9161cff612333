# The pool keeps responses for a minute, unless they may be personal. The header Cache-Status says what happened. Try:
#   curl -i http://cache.localhost:8080/news
#     Cache-Status: easegress; fwd=uri-miss; stored
#   curl -i http://cache.localhost:8080/news?utm_source=mail
#     Cache-Status contains hit
#     server gets nothing
#   curl -i -H 'Cookie: session=ada' http://cache.localhost:8080/news
#     Cache-Status: easegress; fwd=miss; detail=cookie
# The second response is a hit: it still shows the first request. A Cache filter does the same for the pools that come after it:
#   curl -i http://cache.localhost:8080/filtered
#     Cache-Status: easegress; fwd=uri-miss; stored
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: cache
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
          memoryCache:
            expiration: 1m
            staleWhileRevalidate: 1m
            staleIfError: 1h
            ignoreQuery: [utm_*]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: cache-filter
spec:
  filters:
    - name: cache
      kind: Cache
      memoryCache:
        expiration: 1m
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: cache
spec:
  port: 8080
  rules:
    - host: cache.localhost
      paths:
        - pathPrefix: /filtered
          backend: cache-filter
        - pathPrefix: /
          backend: cache
