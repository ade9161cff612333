# gRPC: each call of a connection goes to the next server, over HTTP/2. The servers of `npm start` send the messages of a
# call back, whatever its name; and curl can send the same requests as a gRPC client. Try:
#   curl http://127.0.0.1:8080/shop.Orders/List  # the servers, in turn
#     server gets HTTP/2
#   curl -k https://localhost:8443/shop.Orders/List  # the same from TLS
#     server gets HTTP/2
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: grpc
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        # In cleartext by prior knowledge. Over TLS: `https://` and, for the pool, `protocol: http2`, or `auto` for servers
        # that may speak HTTP/1.1 only. A Service whose port has `appProtocol: kubernetes.io/h2c` needs neither.
        - servers:
            - url: h2c://127.0.0.1:9001
            - url: h2c://127.0.0.1:9002
