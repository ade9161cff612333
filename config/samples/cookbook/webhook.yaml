# Checks the signature of a webhook, looks up its user, and posts a message to a chat hook whose URL is secret. Try:
#   curl -H 'X-Hub-Signature-256: sha256=edc55d17ee0c6b3bc067f6b75f74a20c9f23d288d08ae34bd9b0c5ec8aac210b' --json '{"user": 7, "total": 12}' http://webhook.localhost:8080/
#     204
#     server /users/ gets GET /users/7
#     server /chat-hook/T1/B2/secret gets json {"text": "Ada has paid 12"}
#   curl --json '{"user": 7, "total": 12}' http://webhook.localhost:8080/
#     401
#     server gets nothing
# http://127.0.0.1:9004/last-message shows what the chat got last.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: webhook
spec:
  port: 8080
  rules:
    - host: webhook.localhost
      paths:
        - methods: [POST]
          backend: webhook
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: webhook
spec:
  flow:
    - filter: signature
    - filter: users
      namespace: user
      request: { path: '/users/{{ .req.JSONBody.user }}' }
    - filter: message
    - filter: chat
  filters:
    - name: signature
      kind: Custom
      module: webhook-signature.ts
      spec:
        key: { valueFrom: { secretKeyRef: { name: webhook, key: signing-key } } }
    - name: users
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
          timeout: 4s
    - name: message
      kind: DataBuilder
      dataKey: message
      template: |
        {{ printf "%v has paid %v" .responses.user.JSONBody.name .req.JSONBody.total | toJson }}
    - name: chat
      kind: Custom
      module: webhook-chat.ts
      spec:
        url: { valueFrom: { secretKeyRef: { name: webhook, key: chat-url } } }
---
apiVersion: v1
kind: Secret
metadata:
  name: webhook
stringData:
  signing-key: only-for-this-recipe
  chat-url: http://127.0.0.1:9004/chat-hook/T1/B2/secret
