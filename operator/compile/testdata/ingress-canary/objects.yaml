# proves: a canary of another controller serves nothing, neither beside a younger stable one nor alone, whatever else it states
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata: { name: stable, creationTimestamp: '2026-03-01T00:00:00Z' }
spec: { rules: [{ host: a.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }] }
---
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata:
  name: canary
  creationTimestamp: '2026-01-01T00:00:00Z'
  annotations:
    higress.io/canary: 'true'
    higress.io/canary-weight: '10'
    higress.io/auth-url: 'http://a'
spec: { rules: [{ host: a.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }] }
---
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata:
  name: alone
  annotations: { higress.io/canary: 'true', easegress.ingress.kubernetes.io/ignore-foreign: 'true' }
spec:
  defaultBackend: { service: { name: s, port: { number: 80 } } }
  tls: [{ hosts: [b.io], secretName: none }]
  rules: [{ host: b.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }]
---
{ kind: Service, apiVersion: v1, metadata: { name: s }, spec: { ports: [{ port: 80 }] } }
