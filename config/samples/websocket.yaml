# WebSockets. A tunnel needs nothing but the path to it: any Proxy carries one, and sub-protocols, extensions and messages
# are between the client and the server. Try:
#   curl -i -H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' http://ws.localhost:8080/chat  # the server has switched
#     101
#   curl http://ws.localhost:8080/chat  # a plain request goes the same way
#     server gets GET /chat
# and for messages, which come back:
#   npx wscat -c ws://ws.localhost:8080/chat
#
# A tunnel outlives every change of the objects. It ends when no byte has passed for `--tunnel-idle` (1 h), when its route
# was removed some time ago (`--deadline`), and when the proxy ends; the client is then told by a Close frame, 1001.
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: websocket
spec:
  port: 8080
  rules:
    - host: ws.localhost
      paths:
        - pathPrefix: /
          backend: chat
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: chat
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
          # Until the server switches protocols. After that, only the idle timeout above applies.
          timeout: 5s
