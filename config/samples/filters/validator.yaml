# Validator refuses requests that lack a token or a password. Try:
#   curl http://validator.localhost:8080/orders
#     401
#     WWW-Authenticate: Bearer
#     no body
#   curl -H 'Authorization: Bearer eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJhZGEiLCJhdWQiOiJvcmRlcnMifQ.PE6OKULHrorNGE-tZYqrNXa233g2MaREsqsVG6CCQ4k' http://validator.localhost:8080/orders
#     server gets X-Authenticated-Userid: ada
#   curl http://validator.localhost:8080/admin
#     401
#     WWW-Authenticate: Basic realm="Admins", charset="UTF-8"
#   curl -u 'ada:open sesame' http://validator.localhost:8080/admin
#     server gets X-AUTH-USER: ada
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: validator
spec:
  port: 8080
  rules:
    - host: validator.localhost
      paths:
        - pathPrefix: /orders
          backend: validator-token
        - pathPrefix: /admin
          backend: validator-password
---
apiVersion: v1
kind: Secret
metadata:
  name: validator
stringData:
  # The secret that the issuer signs tokens with.
  jwt: mysecret!
  # Made with: htpasswd -nbB ada 'open sesame'
  users: |
    ada:$2y$05$XNwRx5/.rZ0OjM1f6oGsJO/Wkia3iyvxGlnoyXChou/JBQnxNui6C
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: validator-token
spec:
  filters:
    - name: token
      kind: Validator
      oauth2:
        jwt:
          algorithm: HS256
          secret:
            valueFrom:
              secretKeyRef:
                name: validator
                key: jwt
          audiences: [orders]
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: validator-password
spec:
  filters:
    - name: password
      kind: Validator
      basicAuth:
        realm: Admins
        users:
          valueFrom:
            secretKeyRef:
              name: validator
              key: users
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
