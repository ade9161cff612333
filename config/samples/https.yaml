# TLS with HTTP/2, on a port of its own. The certificate is self-signed, hence -k. Try:
#   curl -k https://localhost:8443/hello  # the certificate is chosen by the name
#     200
#   curl -k --http1.1 https://www.localhost:8443/hello  # one label in place of *
#     200
#   curl -ik https://localhost:8443/other  # the certificate fits, no path does
#     404
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: secure
spec:
  port: 8443
  https: true
  # Without `tls` a port offers TLS 1.2 and 1.3 with Mozilla's intermediate settings.
  tls:
    minVersion: TLSv1.2
  # The label pairs a certificate with its key. This key is public: never use it for anything else.
  certs:
    localhost: |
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
  keys:
    localhost: |
      -----BEGIN PRIVATE KEY-----
      MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgyiaHpwx2W2hRYnBj
      bAjYRt0NufBxjR+r0LoywTDl3PuhRANCAARdS4eNBDCn0tQPTMqNmJQioQ7q/kSL
      jL9CFZRM6oJ6SaybSO0d5Ic7/lcJB00Io8qUh90hRjNSnpCDwObhwT78
      -----END PRIVATE KEY-----
  rules:
    - hosts:
        - value: localhost
        - value: '*.localhost'
      paths:
        - path: /hello
          backend: hello
        - pathPrefix: /shop.Orders/
          backend: grpc
