# In a cluster a pool names a Service and follows its endpoints. Without one the same objects can be in files. Try:
#   curl http://127.0.0.1:8080/service
#     from server 9003
# Then change the port of the slice to 9002 and try again.
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: by-service
spec:
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - service:
            name: echo
            port: http
---
apiVersion: v1
kind: Service
metadata:
  name: echo
spec:
  ports:
    - name: http
      port: 80
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata:
  name: echo-1
  labels:
    kubernetes.io/service-name: echo
addressType: IPv4
endpoints:
  - addresses: [127.0.0.1]
ports:
  - name: http
    port: 9003
