# An Ingress with annotations of ingress-nginx. Its Service is in ingress.yaml. With --nginx-class it could also have
# `ingressClassName: nginx`. `easegress migrate nginx -f config/samples` checks it. Try:
#   curl http://moved.localhost:8080/api/orders/7
#     server gets GET /orders/7
#   curl -i http://moved.localhost:8080/  # app-root leads to /api
#     302
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: moved
  annotations:
    nginx.ingress.kubernetes.io/use-regex: 'true'
    nginx.ingress.kubernetes.io/rewrite-target: /$2
    nginx.ingress.kubernetes.io/app-root: /api
    nginx.ingress.kubernetes.io/proxy-body-size: 8m
    nginx.ingress.kubernetes.io/allowlist-source-range: 127.0.0.0/8, ::1
spec:
  rules:
    - host: moved.localhost
      http:
        paths:
          - path: /api(/|$)(.*)
            pathType: ImplementationSpecific
            backend:
              service:
                name: goods
                port:
                  name: http
