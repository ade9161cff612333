# A workflow of three services: a feed is fetched, turned into a message and posted to a chat. Try:
#   curl -H 'X-Rss-Url: https://notes.example/rss' http://feed-to-chat.localhost:8080/rss
#     Content-Length: 45
#     Content-Type: text/plain; charset=utf-8
#     body RSS feed has been sent to Slack successfully.
#     server /chat-hook/ gets json {"text": "Recent posts - Notes: <https://notes.example/rss/1|Tea & \"biscuits\"> <https://notes.example/rss/2|Rain>"}
#   curl http://feed-to-chat.localhost:8080/rss
#     400
#     no body
#   curl -H 'X-Rss-Url: https://notes.example/rss' http://feed-to-chat.localhost:8080/wrong-hook
#     404
#     body Failed to send the RSS feed to Slack
# http://127.0.0.1:9004/last-message shows what the chat got last.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: feed-to-chat
spec:
  port: 8080
  https: false
  keepAlive: true
  cacheSize: 0
  rules:
    - host: feed-to-chat.localhost
      paths:
        - pathPrefix: /
          backend: feed-to-chat
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: feed-to-chat
spec:
  flow:
    - filter: has-feed
    - filter: feeds
      namespace: rss
      request:
        path: /feed2json/convert
        query: { url: '{{ .req.Header.Get "X-Rss-Url" | coalesce }}' }
    - filter: write-message
      namespace: slack
    - filter: chat
      namespace: slack
      jumpIf: { unavailable: build-response }
    - filter: build-response
  filters:
    - name: has-feed
      kind: Validator
      headers:
        X-Rss-Url:
          regexp: ^https?://.+$
    - name: feeds
      kind: Proxy
      pools:
        - loadBalance:
            policy: roundRobin
          servers:
            - url: http://127.0.0.1:9004
    - name: write-message
      kind: RequestBuilder
      template: |
        method: POST
        url: /chat-hook/{{if eq .requests.DEFAULT.URL.Path "/rss"}}T1/B2/secret{{else}}unknown{{end}}
        body: |
          {
            "text": "Recent posts - {{.responses.rss.JSONBody.title}}:{{range $index, $item := .responses.rss.JSONBody.items}} <{{$item.url}}|{{$item.title | jsonEscape}}>{{end}}"
          }
    - name: chat
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9004
    - name: build-response
      kind: ResponseBuilder
      template: |
        statusCode: {{.responses.slack.StatusCode}}
        body: {{if eq .responses.slack.StatusCode 200}}RSS feed has been sent to Slack successfully.{{else}}Failed to send the RSS feed to Slack{{end}}
