# An Ingress, with standard semantics: the longest path wins, and hosts with TLS redirect to HTTPS. Try:
#   curl http://shop.localhost:8080/
#     from server 9001
#   curl http://shop.localhost:8080/cart/7
#     from server 9002
#   curl -i http://shop.localhost:8080/cartoon
#     from server 9001
#   curl -i http://paying.localhost:8080/  # the host has TLS
#     308
#   curl -k https://paying.localhost:8443/
#     from server 9002
#   curl -i http://paying.localhost:8080/.well-known/acme-challenge/none  # challenges are never sent to https
#     404
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: easegress
spec:
  controller: megaease.com/ingress-controller
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
spec:
  ingressClassName: easegress
  tls:
    - hosts:
        - paying.localhost
      secretName: paying
  rules:
    - host: shop.localhost
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: goods
                port:
                  name: http
          - path: /cart
            pathType: Prefix
            backend:
              service:
                name: cart
                port:
                  number: 80
    - host: paying.localhost
      http:
        paths:
          - path: /
            pathType: Exact
            backend:
              service:
                name: cart
                port:
                  number: 80
---
apiVersion: v1
kind: Service
metadata:
  name: goods
spec:
  ports:
    - name: http
      port: 80
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: goods-1
  labels:
    kubernetes.io/service-name: goods
addressType: IPv4
endpoints:
  - addresses: [127.0.0.1]
ports:
  - name: http
    port: 9001
---
apiVersion: v1
kind: Service
metadata:
  name: cart
spec:
  ports:
    - port: 80
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: cart-1
  labels:
    kubernetes.io/service-name: cart
addressType: IPv4
endpoints:
  - addresses: [127.0.0.1]
ports:
  - port: 9002
---
# This key is public: never use it for anything else.
apiVersion: v1
kind: Secret
metadata:
  name: paying
type: kubernetes.io/tls
stringData:
  tls.crt: |
    -----BEGIN CERTIFICATE-----
    MIIBzzCCAXWgAwIBAgIUISuw8oPL1z+5lplfMqyhSnUrrdYwCgYIKoZIzj0EAwIw
    FDESMBAGA1UEAwwJbG9jYWxob3N0MCAXDTI2MTEyNDA5NDIzMVoYDzIxMjYxMDMx
    MDk0MjMxWjAUMRIwEAYDVQQDDAlsb2NhbGhvc3QwWTATBgcqhkjOPQIBBggqhkjO
    PQMBBwNCAARdS4eNBDCn0tQPTMqNmJQioQ7q/kSLjL9CFZRM6oJ6SaybSO0d5Ic7
    /lcJB00Io8qUh90hRjNSnpCDwObhwT78o4GiMIGfMB0GA1UdDgQWBBSHJZoyucv/
    iSwo0r/8wqjgxPrtJjAfBgNVHSMEGDAWgBSHJZoyucv/iSwo0r/8wqjgxPrtJjAP
    BgNVHRMBAf8EBTADAQH/MCcGA1UdEQQgMB6CCWxvY2FsaG9zdIILKi5sb2NhbGhv
    c3SHBH8AAAEwDgYDVR0PAQH/BAQDAgeAMBMGA1UdJQQMMAoGCCsGAQUFBwMBMAoG
    CCqGSM49BAMCA0gAMEUCIEIdJ5qvTs62vR6BHypYWpqCZ2b4sY6Kfh5npfZMSYwL
    AiEApoAOjXPdSUFgf9VbuhFFyAnQKU4s5YuS0JJtBtp8STE=
    -----END CERTIFICATE-----
  tls.key: |
    -----BEGIN PRIVATE KEY-----
    MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgyiaHpwx2W2hRYnBj
    bAjYRt0NufBxjR+r0LoywTDl3PuhRANCAARdS4eNBDCn0tQPTMqNmJQioQ7q/kSL
    jL9CFZRM6oJ6SaybSO0d5Ic7/lcJB00Io8qUh90hRjNSnpCDwObhwT78
    -----END PRIVATE KEY-----
