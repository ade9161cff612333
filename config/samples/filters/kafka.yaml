# Kafka sends the bodies of requests to a broker, which is expected on port 9092. This sample does not wait for the broker. Try:
#   curl -H 'X-Topic: orders' -d '{"id": 1}' http://kafka.localhost:8080/
#     202
#   curl -d '{"id": 1}' http://kafka.localhost:8080/
#     400
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: kafka
spec:
  port: 8080
  rules:
    - host: kafka.localhost
      paths:
        - pathPrefix: /
          backend: kafka
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: kafka
spec:
  filters:
    - name: kafka
      kind: Kafka
      backend:
        - 127.0.0.1:9092
      topic:
        dynamic:
          header: X-Topic
      # For messages that may be lost, such as clicks. By default, the client only gets its 202 when Kafka has the message.
      sync: false
    - name: accepted
      kind: Mock
      rules:
        - match: {}
          code: 202
