# proves: annotations of other controllers are told; one that protects there closes the Ingress until a person lets go of it
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata: { name: harmless, annotations: { higress.io/proxy-body-size: 8m, cert-manager.io/cluster-issuer: x } }
spec: { rules: [{ host: a.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }] }
---
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata: { name: guarded, annotations: { higress.io/auth-url: 'http://a', traefik.ingress.kubernetes.io/router.priority: '1' } }
spec: { rules: [{ host: b.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }] }
---
kind: Ingress
apiVersion: networking.k8s.io/v1
metadata:
  name: let-go
  annotations: { higress.io/auth-url: 'http://a', easegress.ingress.kubernetes.io/ignore-foreign: 'true' }
spec: { rules: [{ host: c.io, http: { paths: [{ path: /, pathType: Prefix, backend: { service: { name: s, port: { number: 80 } } } }] } }] }
---
{ kind: Service, apiVersion: v1, metadata: { name: s }, spec: { ports: [{ port: 80 }] } }
