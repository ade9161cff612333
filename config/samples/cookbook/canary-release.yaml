# Users in one city, or with one kind of device, get the new version of a service. Try:
#   curl -H 'CF-IPCity: Beijing' http://canary-release.localhost:8080/order
#     body {"order_id":"7001","order_status":1,"order_version":"v2"}
#   curl -H 'CF-IPCity: Shanghai' http://canary-release.localhost:8080/order
#     body {"order_id":"7001","order_status":1,"order_version":"v1"}
#   curl -H 'X-UA-Device: Mac' http://canary-release.localhost:8080/notify
#     body {"notify_status":1,"notify_version":"v2"}
#   curl -H 'X-UA-Device: Mac' http://canary-release.localhost:8080/shop
#     body {"notify_status":1,"notify_version":"v2","order_id":"7001","order_status":1,"order_version":"v1"}
#   curl -H 'X-UA-Device: Android' -H 'CF-IPCity: Beijing' http://canary-release.localhost:8080/shop
#     body {"notify_status":1,"notify_version":"v1","order_id":"7001","order_status":1,"order_version":"v2"}
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: canary-release
spec:
  port: 8080
  rules:
    - host: canary-release.localhost
      paths:
        - pathPrefix: /order
          backend: canary-release-order
        - pathPrefix: /notify
          backend: canary-release-notify
        - pathPrefix: /shop
          backend: canary-release-shop
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: canary-release-order
spec:
  flow:
    - filter: order
  filters:
    - name: order
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/order-v2
          filter:
            headers:
              # Cloudflare sets this header.
              cf-ipcity:
                exact: Beijing
        - servers:
            - url: http://127.0.0.1:9004/order-v1
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: canary-release-notify
spec:
  flow:
    - filter: notify
  filters:
    - name: notify
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/notify-v2
          filter:
            headers:
              x-ua-device:
                exact: Mac
        - servers:
            - url: http://127.0.0.1:9004/notify-v1
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: canary-release-shop
spec:
  flow:
    - filter: copy-request
      namespace: order
    - filter: copy-request
      namespace: notify
    - filter: order
      namespace: order
    - filter: notify
      namespace: notify
    - filter: build-response
  filters:
    - name: copy-request
      kind: RequestBuilder
      sourceNamespace: DEFAULT
    - name: order
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/order-v2
          filter:
            headers:
              cf-ipcity:
                exact: Beijing
        - servers:
            - url: http://127.0.0.1:9004/order-v1
    - name: notify
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004/notify-v2
          filter:
            headers:
              x-ua-device:
                exact: Mac
        - servers:
            - url: http://127.0.0.1:9004/notify-v1
    - name: build-response
      kind: JSONMerger
      parts:
        - namespace: notify
        - namespace: order
