# mask-fields.ts hides fields of JSON responses, including error responses. Try:
#   curl http://mask-fields.localhost:8080/users/7
#     body {"name":"Ada","city":"***"}
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: mask-fields
spec:
  port: 8080
  rules:
    - host: mask-fields.localhost
      paths:
        - pathPrefix: /
          backend: mask-fields
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: mask-fields
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
    - name: mask
      kind: Custom
      module: mask-fields.ts
      spec:
        fields: [city, password]
