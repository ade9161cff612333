# AIGatewayProxy serves language models to consumers with keys of their own. Try:
#   curl http://ai.localhost:8080/v1/models
#     401
#   curl http://ai.localhost:8080/v1/chat/completions -H 'Authorization: Bearer key-of-shop' -d '{"model": "chat", "messages": []}'
#     server gets json {"model": "llama3.2"}
#     server gets no Authorization
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: ai
spec:
  port: 8080
  rules:
    - host: ai.localhost
      paths:
        - pathPrefix: /v1/
          backend: ai
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: ai
spec:
  filters:
    - name: ai
      kind: AIGatewayProxy
---
apiVersion: easegress.megaease.com/v1alpha1
kind: AIGatewayController
metadata:
  name: models
spec:
  providers:
    - { name: local, providerType: ollama, baseURL: 'http://127.0.0.1:9001' }
  models:
    - name: chat
      targets: [{ provider: local, model: llama3.2 }]
  consumers:
    - name: shop
      keys: [key-of-shop]
      budget: { tokensPerDay: 1000000 }
