# One host, served half by an Ingress and half by an HTTPRoute with a pipeline. The most specific match wins, whichever
# kind has it. The Services are in ingress.yaml. Try:
#   curl http://store.localhost:8080/  # by the Ingress
#     from server 9001
#   curl -i http://store.localhost:8080/orders/7  # the pipeline asks for a key
#     400
#   curl -H 'X-Key: sesame' http://store.localhost:8080/orders/7  # by the HTTPRoute
#     from server 9002
#     server gets GET /v2/7
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: store
spec:
  ingressClassName: easegress
  rules:
    - host: store.localhost
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: goods
                port:
                  name: http
---
# In a cluster, the port is one of the chart's `proxy.ports`, such as 80.
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: web
spec:
  gatewayClassName: easegress
  listeners:
    - name: http
      protocol: HTTP
      port: 8080
      hostname: store.localhost
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: store-orders
spec:
  parentRefs:
    - name: web
  hostnames:
    - store.localhost
  rules:
    - matches:
        - path:
            type: PathPrefix
            value: /orders
      filters:
        - type: ExtensionRef
          extensionRef:
            group: easegress.megaease.com
            kind: Pipeline
            name: store-key
        - type: URLRewrite
          urlRewrite:
            path:
              type: ReplacePrefixMatch
              replacePrefixMatch: /v2
      backendRefs:
        - name: cart
          port: 80
---
# It has no Proxy: requests that pass it go on to the backends of the rule.
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: store-key
spec:
  filters:
    - name: key
      kind: Validator
      headers:
        X-Key:
          values: [sesame]
