# Answers that need no server. Try:
#   curl -i http://127.0.0.1:8080/hello
#     200
#   curl -i -H 'X-Language: de' http://127.0.0.1:8080/hello
#     200
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: hello
spec:
  filters:
    - name: answer
      kind: Mock
      rules:
        - match:
            headers:
              X-Language:
                exact: de
          code: 200
          headers:
            Content-Type: text/plain; charset=utf-8
          body: "Guten Tag\n"
        # An empty match takes the rest.
        - match: {}
          code: 200
          headers:
            Content-Type: text/plain; charset=utf-8
          body: "Hello\n"
