# Servers are only reached by requests with credentials: a header, a token, a signature or a password. Try:
#   curl -H 'Is-Valid: goodplan' http://credentials.localhost:8080/header
#     server gets GET /header
#   curl -H 'Is-Valid: ok-7' http://credentials.localhost:8080/header
#     server gets GET /header
#   curl -H 'Is-Valid: ok-' http://credentials.localhost:8080/header
#     400
#     no body
#   curl -H 'Cookie: auth=eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJhZGEifQ.AVaid4KbfL6OeB7ZVkiEQq7AMp4pzlMJP54NThBKhmk' http://credentials.localhost:8080/token
#     server gets GET /token
#   curl -H 'Authorization: Bearer eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJhZGEifQ.AVaid4KbfL6OeB7ZVkiEQq7AMp4pzlMJP54NThBKhmk' http://credentials.localhost:8080/token
#     server gets GET /token
#   curl -H 'Cookie: auth=eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJhZGEifQ.AVaid4KbfL6OeB7ZVkiEQq7AMp4pzlMJP54NThBKhm0' http://credentials.localhost:8080/token
#     401
#     no body
#   curl -H 'X-Date: 20260101T000000Z' -H 'X-Content-Sha256: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855' -H 'Authorization: HMAC-SHA256 Credential=AKID/20260101/request, SignedHeaders=host;x-content-sha256;x-date, Signature=5a8222e7a633c3df1ec534282b72355ba4e7dca13d785ac37f832395dc2765bf' http://credentials.localhost:8080/signature
#     401
#     no body
#   curl http://credentials.localhost:8080/signature
#     401
#     no body
#   curl -H 'Authorization: Bearer good-token' http://credentials.localhost:8080/introspection
#     server 9004 gets body contains token=good-token
#     server gets X-Authenticated-Userid: ada
#     server gets X-Authenticated-Scope: read
#   curl -H 'Authorization: Bearer revoked' http://credentials.localhost:8080/introspection
#     server /introspect answers json {"active": false}
#     401
#     no body
#   curl -u 'ada:open sesame' http://credentials.localhost:8080/password
#     server gets X-AUTH-USER: ada
#   curl -u ada:wrong http://credentials.localhost:8080/password
#     401
#     no body
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: credentials
spec:
  port: 8080
  rules:
    - host: credentials.localhost
      paths:
        - pathPrefix: /header
          backend: credentials-header
        - pathPrefix: /token
          backend: credentials-token
        - pathPrefix: /signature
          backend: credentials-signature
        - pathPrefix: /introspection
          backend: credentials-introspection
        - pathPrefix: /password
          backend: credentials-password
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: credentials-header
spec:
  flow:
    - filter: header
    - filter: proxy
  filters:
    - name: header
      kind: Validator
      headers:
        Is-Valid:
          values: [abc, goodplan]
          regexp: ^ok-.+$
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: credentials-token
spec:
  flow:
    - filter: token
    - filter: proxy
  filters:
    - name: token
      kind: Validator
      jwt:
        cookieName: auth
        algorithm: HS256
        # In hex: cookbook.
        secret: 636f6f6b626f6f6b
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: credentials-signature
spec:
  flow:
    - filter: signature
    - filter: proxy
  filters:
    - name: signature
      kind: Validator
      # A signature is valid for 15 minutes. The signed request at the top of this file is older, and so is refused.
      signature:
        accessKeys:
          AKID: SECRET
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: credentials-introspection
spec:
  flow:
    - filter: introspection
    - filter: proxy
  filters:
    - name: introspection
      kind: Validator
      oauth2:
        tokenIntrospect:
          endPoint: http://127.0.0.1:9004/introspect
          clientId: easegress
          clientSecret: client-secret
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: credentials-password
spec:
  flow:
    - filter: password
    - filter: proxy
  filters:
    - name: password
      kind: Validator
      basicAuth:
        mode: FILE
        # Beside this file, made with: htpasswd -cbB credentials.htpasswd ada 'open sesame'
        userFile: credentials.htpasswd
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
