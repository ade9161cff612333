# The filter Function calls a function from a pipeline, here to change its response. The function also accepts
# asynchronous calls. Try:
#   curl -i -d '[1, 2, 3]' http://sum.localhost:8080/
#     Cache-Control: no-store
#     body 6
#   curl -i -d '[1, 2, 3]' -H 'Prefer: respond-async' http://sum.localhost:8080/
#     202
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: sum
spec:
  runtime: inline
  route:
    visibility: none
  async:
    enabled: true
  source:
    inline: |
      export default async (request: Request) => {
        const numbers: number[] = await request.json();
        return Response.json(numbers.reduce((sum, number) => sum + number, 0));
      };
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: sum
spec:
  filters:
    - name: call
      kind: Function
      function: sum
    - name: uncached
      kind: ResponseAdaptor
      header:
        set:
          Cache-Control: no-store
---
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: sum
spec:
  port: 8080
  rules:
    - host: sum.localhost
      paths:
        - pathPrefix: /
          backend: sum
