# The test replaces 9999 with the port of a server that nothing may reach.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
  annotations: { cert-manager.io/issuer: any }
spec:
  ingressClassName: easegress
  tls: [{ hosts: [shop.localhost], secretName: shop }]
  rules:
    - host: shop.localhost
      http:
        paths:
          - { path: /cart, pathType: Prefix, backend: { service: { name: cart, port: { name: web } } } }
          - { path: /forgotten, pathType: Exact, backend: { service: { name: cart, port: { number: 81 } } } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: web }
spec:
  gatewayClassName: easegress
  listeners:
    - { name: http, protocol: HTTP, port: 80 }
    - { name: https, protocol: HTTPS, port: 443, tls: { certificateRefs: [{ name: web }] } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: orders }
spec:
  parentRefs: [{ name: web }]
  hostnames: [orders.localhost]
  rules:
    - backendRefs: [{ name: orders, port: 80 }]
    - matches: [{ path: { value: /old } }]
      backendRefs: [{ name: orders, port: 80 }]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: AutoCertManager
metadata: { name: acme }
spec: { email: admin@example.com, directoryURL: 'https://localhost:9999/directory' }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceRegistry
metadata: { name: consul }
spec: { type: consul, endpoints: ['http://127.0.0.1:9999'] }
---
apiVersion: v1
kind: Secret
metadata: { name: keys }
stringData: { jwt: a-secret-that-no-output-may-show }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata: { name: rates }
spec:
  runtime: inline
  route: { hosts: [rates.localhost] }
  env: [{ name: KEY, valueFrom: { secretKeyRef: { name: keys, key: jwt } } }]
  source:
    inline: |
      export default (_, { env }) => fetch('https://localhost:9999/rates', { headers: { 'X-Key': env.KEY } });
---
kind: HTTPServer
name: api
port: 7443
https: true
autoCert: true
tracing: { endpoint: 'http://127.0.0.1:9999/v1/traces', sampleRate: 1 }
rules:
  - host: api.shop.example.com
    paths:
      - { path: /keys, backend: keys }
      - { path: /secret, backend: secret }
      - { path: /fixed, backend: fixed }
      - { path: /login, backend: login }
      - { path: /own, backend: own }
---
kind: Pipeline
name: keys
resilience: [{ name: again, kind: Retry, maxAttempts: 2, waitDuration: 1ms }]
filters:
  - { name: check, kind: Validator, jwt: { jwksUrl: 'https://localhost:9999/keys', issuer: us } }
  - { name: proxy, kind: Proxy, pools: [{ retryPolicy: again, servers: [{ url: 'https://app.localhost:9999' }] }] }
---
kind: Pipeline
name: secret
filters:
  - name: check
    kind: Validator
    jwt: { algorithm: HS256, cookieName: auth, secret: { valueFrom: { secretKeyRef: { name: keys, key: jwt } } } }
  - { name: auth, kind: ForwardAuth, url: 'http://127.0.0.1:9999/verify' }
  - { name: copy, kind: Mirror, pools: [{ servers: [{ url: 'http://copy.localhost:9999' }] }] }
  - { name: proxy, kind: Proxy, pools: [{ serviceRegistry: consul, serviceName: billing }] }
---
kind: Pipeline
name: fixed
filters:
  - name: check
    kind: Validator
    jwt:
      algorithm: EdDSA
      jwks: '{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}'
  - { name: proxy, kind: Proxy, pools: [{ timeout: 10ms, servers: [{ url: 'http://127.0.0.1:9999' }] }] }
---
kind: Pipeline
name: login
filters:
  - name: login
    kind: OIDCAdaptor
    clientId: shop
    clientSecret: the secret of shop
    discovery: https://localhost:9999/.well-known/openid-configuration
    redirectURI: https://api.shop.example.com:7443/callback
    claimHeaders: { X-User: sub }
  - { name: admins, kind: Validator, claims: { groups: { values: [admins] } } }
  - { name: proxy, kind: Proxy, pools: [{ servers: [{ url: 'http://127.0.0.1:9999' }] }] }
---
kind: Pipeline
name: own
filters: [{ name: own, kind: Custom, module: own.mjs }]
