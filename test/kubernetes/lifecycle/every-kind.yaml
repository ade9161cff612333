# One object of each of our kinds, for restore.test.ts.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata: { name: web }
spec:
  port: 80
  globalFilter: add-key
  rules:
    - host: web.test
      paths:
        - { path: /paid, backend: paid }
        - { path: /v1/models, backend: ai }
        - { path: /blocked, backend: firewall }
        - { backend: hello }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Filter
metadata: { name: hello }
spec: { kind: Mock, rules: [{ match: {}, code: 200, body: hello }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: hello }
spec: { filters: [{ name: hello, filterRef: { name: hello } }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: paid }
spec: { filters: [{ name: key, kind: ConsumerAuth }, { name: hello, filterRef: { name: hello } }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: ai }
spec: { filters: [{ name: ai, kind: AIGatewayProxy }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: GlobalFilter
metadata: { name: add-key }
spec:
  beforePipeline: { filters: [{ name: key, kind: RequestAdaptor, header: { set: { X-Api-Key: key-of-acme } } }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: BackendPolicy
metadata: { name: app }
spec: { targetRefs: [{ kind: Service, name: app }], retry: {} }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Plan
metadata: { name: pro }
spec: { quota: { requestsPerMonth: 1000000 } }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Consumer
metadata: { name: acme }
spec: { plan: pro, keys: [{ sha256: 689febd264f8b977e29c0fdb75f839eb248ba07d1561b14f2b95f42756943245 }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: AIGatewayController
metadata: { name: models }
spec:
  providers: [{ name: local, providerType: ollama, baseURL: 'http://app.shop.svc' }]
  models: [{ name: chat, targets: [{ provider: local, model: small }] }]
---
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata: { name: pay }
spec: { runtime: inline, route: { hosts: [pay.test] }, source: { inline: "export default () => new Response('good')" } }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata: { name: box }
spec: { runtime: container, image: 'easegress.test/echo:1', port: 3000, route: { hosts: [box.test] } }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: shop }
spec: { services: [{ name: stock }] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceRegistry
metadata: { name: legacy }
spec: { type: consul, endpoints: ['app.shop.svc:80'] }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: AutoCertManager
metadata: { name: ca }
spec: { email: admin@shop.test, directoryURL: 'https://app.shop.svc/dir' }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: MQTTProxy
metadata: { name: devices }
spec: { port: 1883, anonymous: true, brokerMode: false }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: WAFController
metadata: { name: rules }
spec:
  ruleGroups:
    - name: paths
      rules:
        customRules: |
          SecRuleEngine On
          SecRule REQUEST_URI "@streq /blocked" "id:1,phase:1,deny,status:403"
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: firewall }
spec: { filters: [{ name: waf, kind: WAF, ruleGroup: paths }, { name: hello, filterRef: { name: hello } }] }
