# Both forms side by side, with what each command has something to say about.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: web }
spec:
  port: 8080
  rules:
    - host: api.test
      paths:
        - { path: /users, methods: [POST], backend: users }
        - { pathPrefix: /users, headers: [{ key: X-Version, values: ['2'] }], backend: users }
        - { pathPrefix: /gone, backend: gone }
    - paths:
        - { pathPrefix: /, backend: hello }
---
name: hello
kind: Pipeline
filters:
  - { name: answer, kind: Mock, rules: [{ match: {}, code: 200, body: Hello }] }
---
name: users
kind: Pipeline
flow: [{ filter: limit }, { filter: users }]
filters:
  - {
      name: limit,
      kind: RateLimiter,
      policies: [{ name: p, limitRefreshPeriod: 1s }],
      defaultPolicyRef: p,
      urls: [{ url: { prefix: / } }],
    }
  - name: users
    kind: Proxy
    pools: [{ servers: [{ url: 'http://127.0.0.1:9095' }] }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: shop, annotations: { higress.io/rewrite-target: / } }
spec:
  rules:
    - host: shop.test
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: shop, port: { name: http } } } }]
---
apiVersion: v1
kind: Service
metadata: { name: shop }
spec: { ports: [{ name: http, port: 80, targetPort: 8080 }] }
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: shop-1, labels: { kubernetes.io/service-name: shop } }
addressType: IPv4
ports: [{ name: http, port: 8080 }]
endpoints:
  - { addresses: [10.0.0.1], conditions: { ready: true } }
  - { addresses: [10.0.0.2], conditions: { ready: false, serving: true, terminating: true } }
---
kind: Pipeline
name: misspelt
fliters: []
filters:
  - { name: p, kind: Proxi, password: canary-of-nobody }
  - { name: q, kind: Proxy, pools: [{ servers: [{ url: 'http://canary:canary-password@127.0.0.1:9095' }] }] }
---
# What is secret, in places where it may stand.
kind: HTTPServer
name: secret
port: 8443
https: true
certBase64: cHVibGlj
keyBase64: Y2FuYXJ5LW9mLWtleQ==
keys: { a: canary-key }
rules: [{ paths: [{ backend: private }] }]
---
kind: Pipeline
name: private
filters:
  - name: proxy
    kind: Proxy
    pools: [{ servers: [{ url: 'https://127.0.0.1:9' }] }]
    mtls: { certBase64: cHVibGlj, keyBase64: Y2FuYXJ5LXNlY3JldA==, rootCertBase64: cHVibGlj }
