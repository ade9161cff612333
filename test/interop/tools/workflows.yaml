# The workflows of workflows.test.ts, which replaces the ports: 8080 is the gateway, 3000 json-server, and 3001 httpbin.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: api }
spec:
  address: 127.0.0.1
  port: 8080
  rules:
    - paths:
        - { path: /me, backend: me }
        - { pathRegexp: '^/orders/(?P<id>[^/]+)$', backend: order }
        - { path: /checkout, methods: [POST], backend: checkout }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Filter
metadata: { name: shop }
spec: { kind: Proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:3000' }] }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: me }
spec:
  flow:
    - filter: token
    - parallel:
        branches:
          - [{ filter: shop, namespace: user, request: { path: '/users/{{ .claims.sub }}' } }]
          - [{ filter: shop, namespace: orders, request: { path: /orders, query: { user: '{{ .claims.sub }}' } } }]
          - - filter: httpbin
              namespace: echo
              request:
                path: /gzip
                headers: { X-User: '{{ .claims.sub }}', X-Bank: { valueFrom: { file: bank.key } } }
                copyHeaders: [Authorization]
    - filter: join
  filters:
    - { name: token, kind: Validator, jwt: { algorithm: HS256, secret: { valueFrom: { file: jwt.key } } } }
    - { name: shop, filterRef: { name: shop } }
    - { name: httpbin, kind: Proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:3001' }] }] }
    - name: join
      kind: JSONMerger
      parts:
        - { namespace: user, pick: [name] }
        - { namespace: orders, key: orders, pick: [id] }
        - { namespace: echo, unwrap: headers, pick: [X-User] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: order }
spec:
  flow:
    - { filter: shop, namespace: order, request: { path: '/orders/{{ .params.id }}' } }
    - filter: shop
      namespace: products
      each: { in: .responses.order.JSONBody.lines, concurrency: 4 }
      request: { path: '/products/{{ .item.sku }}' }
      accept: [404]
    - filter: total
      namespace: total
      request: { method: POST, path: /, body: '{{ .responses.products.JSONBody | compact | toJson }}' }
    - filter: join
  filters:
    - { name: shop, filterRef: { name: shop } }
    - { name: total, kind: Function, function: total }
    - name: join
      kind: JSONMerger
      parts:
        - { namespace: order, pick: [id] }
        - { namespace: products, key: products, pick: [price] }
        - { namespace: total, key: total }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata: { name: total }
spec:
  runtime: inline
  source:
    inline: |
      export default {
        fetch: async (request) => Response.json((await request.json()).reduce((sum, { price }) => sum + price, 0)),
      };
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: checkout }
spec:
  flow:
    - filter: shop
      namespace: stock
      request: { method: POST, path: /reservations, body: { sku: '{{ .req.JSONBody.sku }}' } }
    # The bank takes as long as the client says, and responds with the status that the client says.
    - { filter: bank, namespace: wait, request: { method: POST, path: '/delay/{{ .req.JSONBody.seconds }}' } }
    - filter: bank
      namespace: payment
      request: { method: POST, path: '/status/{{ .req.JSONBody.status }}' }
      jumpIf: { refused: release }
    - { filter: confirm, jumpIf: { '': END } }
    - filter: shop
      alias: release
      namespace: undo
      request: { method: DELETE, path: '/reservations/{{ .responses.stock.JSONBody.id }}' }
    - filter: declined
  filters:
    - { name: shop, filterRef: { name: shop } }
    - { name: bank, kind: Proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:3001' }] }] }
    - { name: confirm, kind: ResponseBuilder, sourceNamespace: stock }
    - { name: declined, kind: Mock, rules: [{ match: {}, code: 402 }] }
