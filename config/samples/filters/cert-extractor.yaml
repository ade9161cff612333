# CertExtractor tells a server who the client is, by its certificate. The gateway's own certificate is self-signed, hence -k.
# Try:
#   curl -k --cert config/samples/filters/cert-extractor.pem https://cert-extractor.localhost:8444/
#     server gets X-Client: ada
#   curl -k -H 'X-Client: ada' https://cert-extractor.localhost:8444/
#     server gets no X-Client
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: cert-extractor
spec:
  port: 8444
  https: true
  tls:
    clientAuth: optional
  # The authority that issues certificates of clients.
  caCertBase64: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJpakNDQVMrZ0F3SUJBZ0lVTDBBV1dDdVFObStOZmRwdWZscVA1RXcwa1Q4d0NnWUlLb1pJemowRUF3SXcKR1RFWE1CVUdBMVVFQXd3T1UyRnRjR3hsSUdOc2FXVnVkSE13SUJjTk1qWXhNakl5TVRJek1ERTNXaGdQTWpFeQpOakV4TWpneE1qTXdNVGRhTUJreEZ6QVZCZ05WQkFNTURsTmhiWEJzWlNCamJHbGxiblJ6TUZrd0V3WUhLb1pJCnpqMENBUVlJS29aSXpqMERBUWNEUWdBRWNlZlFCY2VwWmoyeHlCWlJFMGcvWmhHeTR1aEhUMWQ1ZjZBQVNzd2QKaHFYZ2wzSWhnWVlHaGc1QWRkUlpiOTk1dndwRTRxVkdGQnJ1bnp6akcvN0ZKYU5UTUZFd0hRWURWUjBPQkJZRQpGQkgrUVdyd29wNjhIWHpVYVJZdHowM2lvRldETUI4R0ExVWRJd1FZTUJhQUZCSCtRV3J3b3A2OEhYelVhUll0CnowM2lvRldETUE4R0ExVWRFd0VCL3dRRk1BTUJBZjh3Q2dZSUtvWkl6ajBFQXdJRFNRQXdSZ0loQVBNRmlEVi8KTFZHclhCWjdWbXNFb0xCbnNpTzlzUVQxbEg5ai9XRmJGeTNnQWlFQThHalJWQnVzRE1ZN21kQzVqYTFwdXV0Lwp0djhJcXA4OFRiYmJ2YzZlNTBjPQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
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
    - host: cert-extractor.localhost
      paths:
        - pathPrefix: /
          backend: cert-extractor
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: cert-extractor
spec:
  filters:
    - name: client-name
      kind: CertExtractor
      certIndex: 0
      target: subject
      field: CommonName
      headerKey: X-Client
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9001
