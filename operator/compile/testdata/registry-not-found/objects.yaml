# proves: a pool whose registry is absent or not granted keeps its other servers, and the registries that it may use
kind: ServiceRegistry
name: etcd
type: etcd
endpoints: ['etcd.test:2379']
---
kind: Pipeline
name: api
filters:
  - name: proxy
    kind: Proxy
    pools:
      - servers: [{url: 'http://a.test'}]
        serviceName: orders
        registries: [{serviceRegistry: etcd}, {serviceRegistry: consul}, {serviceRegistry: other/eureka}]
