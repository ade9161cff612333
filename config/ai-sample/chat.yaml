# The model "chat" runs on this machine, and at OpenAI while that fails. Put your key into openai.key, then try:
#   curl http://127.0.0.1:8080/v1/chat/completions -d '{"model": "chat", "messages": [{"role": "user", "content": "Hi"}]}'
kind: AIGatewayController
name: models
providers:
  - { name: local, providerType: ollama }
  - { name: hosted, providerType: openai, apiKey: { valueFrom: { file: openai.key } } }
models:
  - name: chat
    targets: [{ provider: local, model: llama3.2, price: { input: 0, output: 0 } }]
    fallback: [{ provider: hosted, model: gpt-5-mini }]
---
{ kind: Pipeline, name: ai, filters: [{ name: ai, kind: AIGatewayProxy }] }
---
kind: HTTPServer
name: ai
address: 127.0.0.1
port: 8080
rules: [{ paths: [{ pathPrefix: /v1/, backend: ai }] }]
