# ForwardAuth asks an authentication server whether a request may pass. Try:
#   curl -H 'Cookie: session=secret' -H 'X-User: root' http://forward-auth.localhost:8080/orders
#     server gets X-User: ada
#   curl http://forward-auth.localhost:8080/orders
#     302
#     Location: https://login.example.com/?rd=%2Forders
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: forward-auth
spec:
  port: 8080
  rules:
    - host: forward-auth.localhost
      paths:
        - backend: forward-auth
    - host: forward-auth-server.localhost
      paths:
        - backend: forward-auth-server
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: forward-auth
spec:
  filters:
    - name: login
      kind: ForwardAuth
      url: http://127.0.0.1:8080/verify
      headers: { Host: forward-auth-server.localhost }
      signIn: https://login.example.com/?rd=$escaped_request_uri
      copyHeaders: [X-User]
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
---
# A stand-in for your authentication server.
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: forward-auth-server
spec:
  filters:
    - name: sessions
      kind: Rewriter
      steps:
        - when:
            - { value: $cookie_session, equals: secret }
          do:
            - responseHeader: { name: X-User, value: ada }
            - respond: { status: 200 }
        - do:
            - respond: { status: 401 }
