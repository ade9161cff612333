# A chat tells this bot about new messages. It translates their text, or the text in their pictures, and replies. Try:
#   curl -d '{"message": {"message_id": 5, "chat": {"id": 42}, "text": "hello"}}' http://translation-bot.localhost:8080/translate
#     no body
#     server /TranslateText gets Authorization contains AWS4-HMAC-SHA256 Credential=AKID/
#     server /TranslateText gets json {"TargetLanguageCode": "fr", "Text": "hello"}
#     server /bot42:token/sendMessage gets body contains Deutsch: hallo Français: bonjour
#   curl -d '{"channel_post": {"message_id": 6, "chat": {"id": 42}, "photo": [{"file_id": "small"}, {"file_id": "large"}]}}' http://translation-bot.localhost:8080/translate
#     no body
#     server /file/ gets GET /file/bot42:token/photos/large
#     server /annotate gets body contains iVD/AMM=
#     server /TranslateText gets json {"Text": "picture 8950ff00c3"}
#     server /bot42:token/sendMessage gets body contains English:
# http://127.0.0.1:9004/last-message shows what the chat got last.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: translation-bot
spec:
  port: 8080
  rules:
    - host: translation-bot.localhost
      paths:
        - path: /translate
          backend: translation-bot
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: translation-bot
spec:
  flow:
    # First, because the chat expects a response whatever the message is. The jumps to END keep that response after a
    # failure, so that the chat does not send the message again.
    - filter: accept
    - filter: kind-of-message
      jumpIf:
        result0: text-of-message
        result1: file-of-photo
        '': END
        buildErr: END
    - filter: text-of-message
      namespace: extract
      jumpIf:
        '': translate
        buildErr: END
    - filter: file-of-photo
      namespace: extract
      jumpIf: { buildErr: END }
    - filter: chat
      namespace: extract
      jumpIf: { unavailable: END }
    - filter: download
      namespace: extract
      jumpIf: { buildErr: END }
    - filter: chat
      namespace: extract
      jumpIf: { unavailable: END }
    - filter: ask-for-text
      namespace: extract
      jumpIf: { buildErr: END }
    - filter: recognise
      namespace: extract
      jumpIf: { unavailable: END }
    - filter: text-of-photo
      namespace: extract
      jumpIf: { buildErr: END }
    # The namespace is the language.
    - filter: ask-for-translation
      alias: translate
      namespace: de
      jumpIf: { buildErr: END }
    - filter: sign
      namespace: de
      jumpIf: { signFailed: END }
    - filter: translator
      namespace: de
      jumpIf: { unavailable: END }
    - filter: ask-for-translation
      namespace: en
      jumpIf: { buildErr: END }
    - filter: sign
      namespace: en
      jumpIf: { signFailed: END }
    - filter: translator
      namespace: en
      jumpIf: { unavailable: END }
    - filter: ask-for-translation
      namespace: fr
      jumpIf: { buildErr: END }
    - filter: sign
      namespace: fr
      jumpIf: { signFailed: END }
    - filter: translator
      namespace: fr
      jumpIf: { unavailable: END }
    - filter: reply
      namespace: reply
      jumpIf: { buildErr: END }
    - filter: chat
      namespace: reply
      jumpIf: { unavailable: END }
  data:
    de:
      text: Deutsch
      fallback: (Das verstehe ich nicht.)
    en:
      text: English
      fallback: (I do not understand that.)
    fr:
      text: Français
      fallback: (Je ne comprends pas.)
  filters:
    - name: accept
      kind: ResponseBuilder
      template: |
        statusCode: 200
    - name: kind-of-message
      kind: ResultBuilder
      template: |
        {{- $msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post -}}
        {{- if $msg.text}}result0{{else if $msg.photo}}result1{{end -}}
    - name: text-of-message
      kind: RequestBuilder
      template: |
        {{- $msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post -}}
        body: |
          {
            "exclude": true,
            "text": "{{$msg.text | jsonEscape}}"
          }
    - name: file-of-photo
      kind: RequestBuilder
      template: |
        {{$msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post}}
        method: GET
        url: http://127.0.0.1:9004/bot42:token/getFile?file_id={{(last $msg.photo).file_id | urlquery}}
    - name: download
      kind: RequestBuilder
      template: |
        method: GET
        url: http://127.0.0.1:9004/file/bot42:token{{range splitList "/" .responses.extract.JSONBody.result.file_path}}/{{urlquery .}}{{end}}
    - name: ask-for-text
      kind: RequestBuilder
      template: |
        url: /annotate
        method: POST
        body: |
          {
            "requests": [{
              "features": [{"type": "TEXT_DETECTION", "maxResults": 50}],
              "image": {
                "content": "{{.responses.extract.Body | b64enc}}"
              }
            }]
          }
    - name: text-of-photo
      kind: RequestBuilder
      template: |
        {{$result := index .responses.extract.JSONBody.responses 0}}
        body: |
          {"text": "{{replace "\n" " " $result.fullTextAnnotation.text | jsonEscape}}"}
    - name: ask-for-translation
      kind: RequestBuilder
      template: |
        method: POST
        url: /TranslateText
        headers:
          "Content-Type": ["application/x-amz-json-1.1"]
        body: |
          {
            "SourceLanguageCode": "auto",
            "TargetLanguageCode": "{{.namespace}}",
            "Text": "{{.requests.extract.JSONBody.text | jsonEscape}}"
          }
    - name: sign
      kind: RequestAdaptor
      sign:
        apiProvider: aws4
        accessKeyId: AKID
        accessKeySecret: SECRET
        scopes: [us-east-2, translate]
    - name: reply
      kind: RequestBuilder
      template: |
        {{$msg := or .requests.DEFAULT.JSONBody.message .requests.DEFAULT.JSONBody.channel_post}}
        method: POST
        url: /bot42:token/sendMessage
        headers:
          "Content-Type": ["application/json"]
        body: |
          {
            "chat_id": {{$msg.chat.id}},
            "reply_to_message_id": {{$msg.message_id}},
            "text": "{{- range $ns, $resp := $.responses -}}
              {{- if not (get $.data.PIPELINE $ns)}}{{continue}}{{end -}}
              {{- if and $.requests.extract.JSONBody.exclude (eq $resp.JSONBody.SourceLanguageCode $ns)}}{{continue}}{{end -}}
              {{- $lang := get $.data.PIPELINE $ns -}}
              {{print $lang.text}}: {{printf "%s " (or $resp.JSONBody.TranslatedText $lang.fallback) | jsonEscape}}
            {{- end}}"
          }
    - name: recognise
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
    - name: translator
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
    - name: chat
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
