# A mesh on one machine. `npm run sample:mesh` starts an operator over this folder, and five applications with sidecars.
# Port 13002 is the sidecar of `orders`, so these are the calls that `orders` would make:
#
#   curl -x 127.0.0.1:13002 http://stock/                      stock-a and stock-b in turn, over mutual TLS
#   curl -x 127.0.0.1:13002 http://stock/flaky                 200, although every other attempt fails
#   curl -x 127.0.0.1:13002 http://stock/ -H 'X-User: tester'  the canary stock-v2
#   curl -x 127.0.0.1:13002 http://rates/public/eur -i         200: another tenant admits this call
#   curl -x 127.0.0.1:13002 http://rates/private -i            403
#   curl -s 127.0.0.1:13000/metrics | grep easegress_mesh_requests_total
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata:
  name: shop
spec:
  services:
    - name: orders
    - name: stock
      resilience:
        failureCodes: [503]
        retry: { maxAttempts: 3, waitDuration: 25ms }
    - name: rates
      tenant: finance
      allow:
        - { from: [orders], methods: [GET], pathRegex: /public/.* }
  canaries:
    - name: beta
      selector:
        matchServices: [stock]
        matchInstanceLabels: { version: v2 }
      trafficRules:
        headers:
          X-User: { exact: tester }
