# One pool with servers from etcd and from Consul. `npm run sample:registries` starts both and registers a server in each.
#   curl http://127.0.0.1:8080/orders
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceRegistry
metadata: { name: etcd }
spec:
  type: etcd
  endpoints: ['127.0.0.1:12379']
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceRegistry
metadata: { name: consul }
spec:
  type: consul
  endpoints: ['127.0.0.1:18500']
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: shop }
spec:
  address: 127.0.0.1
  port: 8080
  rules:
    - paths:
        - { pathPrefix: /orders, backend: orders }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: orders }
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - serviceName: orders
          registries:
            - serviceRegistry: etcd
            - serviceRegistry: consul
