# WebSocketProxy limits the messages of WebSockets and the websites whose pages may open them. Try:
#   curl http://web-socket-proxy.localhost:8080/chat
#     400
#   curl -H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Origin: https://other.example' http://web-socket-proxy.localhost:8080/chat
#     403
#
# Messages of up to 1,000 bytes come back, longer ones end the WebSocket with code 1009:
#       npx wscat -c ws://web-socket-proxy.localhost:8080/chat
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: web-socket-proxy
spec:
  port: 8080
  rules:
    - host: web-socket-proxy.localhost
      paths:
        - pathPrefix: /
          backend: web-socket-proxy
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: web-socket-proxy
spec:
  filters:
    - name: chat
      kind: WebSocketProxy
      pools:
        - servers:
            - url: ws://127.0.0.1:9001
          clientMaxMsgSize: 1000
          originPatterns: ['*.shop.example']
