# A chat tells this bot about new messages. It answers them with the help of a language model. Try:
#   curl -H 'Content-Type: application/json' -d '{"message": {"message_id": 5, "chat": {"id": 42}, "text": "What is \"YAML\"?"}}' http://chat-bot.localhost:8080/
#     no body
#     server /v1/ gets Authorization: Bearer api-key
#     server /v1/ gets json {"messages": [{"content": "What is \"YAML\"?"}]}
#     server /bot42:token/sendMessage gets body contains You said \"What is \"YAML\"?\".
#   curl -H 'Content-Type: application/json' -d '{"message": {"message_id": 6, "chat": {"id": 42}, "sticker": {}}}' http://chat-bot.localhost:8080/
#     no body
# http://127.0.0.1:9004/last-message shows what the chat got last.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: chat-bot
spec:
  port: 8080
  rules:
    - host: chat-bot.localhost
      paths:
        - path: /
          backend: chat-bot
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: chat-bot
spec:
  flow:
    # First, because the chat expects a response whatever the message is. The jumps to END keep that response after a
    # failure, so that the chat does not send the message again.
    - filter: accept
    - filter: kind-of-message
      jumpIf:
        result0: extract-text
        '': END
        buildErr: END
    - filter: extract-text
      namespace: extract
      jumpIf: { buildErr: END }
    - filter: ask-model
      namespace: model
      jumpIf: { buildErr: END }
    - filter: model
      namespace: model
      jumpIf: { unavailable: END }
    - filter: reply
      namespace: chat
      jumpIf: { buildErr: END }
    - filter: chat
      namespace: chat
      jumpIf: { unavailable: END }
  filters:
    - name: accept
      kind: ResponseBuilder
      template: |
        statusCode: 200
    - name: kind-of-message
      kind: ResultBuilder
      template: |
        {{- $msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post -}}
        {{- if $msg.text}}result0{{end -}}
    - name: extract-text
      kind: RequestBuilder
      template: |
        {{- $msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post -}}
        body: |
          {"text": "{{$msg.text | jsonEscape}}"}
    - name: ask-model
      kind: RequestBuilder
      template: |
        method: POST
        url: /v1/chat/completions
        headers:
          Authorization: [Bearer api-key]
          Content-Type: [application/json]
        body: |
          {"model": "small", "messages": [{"role": "user", "content": "{{.requests.extract.JSONBody.text | jsonEscape}}"}]}
    - name: model
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
    - name: reply
      kind: RequestBuilder
      template: |
        {{$msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post}}
        {{$answer := index .responses.model.JSONBody.choices 0}}
        method: POST
        url: http://127.0.0.1:9004/bot42:token/sendMessage
        headers:
          Content-Type: [application/json]
        body: |
          {
            "chat_id": {{$msg.chat.id}},
            "reply_to_message_id": {{$msg.message_id}},
            "text": "{{$answer.message.content | jsonEscape}}"
          }
    - name: chat
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
