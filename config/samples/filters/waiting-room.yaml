# WaitingRoom admits customers in order. To limit them, it needs a Redis or Valkey on port 6379. Try:
#   curl http://waiting-room.localhost:8080/
#     401
#   curl -H 'X-Customer: ada' http://waiting-room.localhost:8080/
#     server gets GET /
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: waiting-room
spec:
  port: 8080
  rules:
    - host: waiting-room.localhost
      paths:
        - backend: waiting-room
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: waiting-room
spec:
  filters:
    - name: room
      kind: WaitingRoom
      # Remove the two # to start the sale. In a real one, an earlier filter must check who the customer is.
      # places: 50
      # admitPerMinute: 600
      customer:
        header: X-Customer
      store:
        redis:
          address: 127.0.0.1:6379
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
