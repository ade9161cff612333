# A Service of another namespace, which allows it. In a cluster this needs the CRD of the Gateway API's ReferenceGrant. Try:
#   curl http://shared.localhost:8080/  # the server belongs to namespace shared
#     from server 9002
# Then take the grant out and try again: 503 at once, and the Pipeline's condition says what is missing.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: of-another
spec:
  port: 8080
  rules:
    - host: shared.localhost
      paths:
        - backend: of-another
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: of-another
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - service:
            name: orders
            namespace: shared
            port: 80
---
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata:
  name: from-default
  namespace: shared
spec:
  from:
    - group: easegress.megaease.com
      kind: Pipeline
      namespace: default
  to:
    - group: ''
      kind: Service
      name: orders
---
apiVersion: v1
kind: Service
metadata:
  name: orders
  namespace: shared
spec:
  ports:
    - port: 80
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: orders-1
  namespace: shared
  labels:
    kubernetes.io/service-name: orders
addressType: IPv4
endpoints:
  - addresses: [127.0.0.1]
ports:
  - name: ''
    port: 9002
