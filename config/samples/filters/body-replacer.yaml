# BodyReplacer corrects the links of a page that is served under /wiki. Try:
#   curl -i http://body-replacer.localhost:8080/wiki/
#     body <a href="/wiki/help">Help</a>
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: body-replacer
spec:
  port: 8080
  rules:
    - host: body-replacer.localhost
      paths:
        - backend: body-replacer
---
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: body-replacer
spec:
  filters:
    - name: links
      kind: BodyReplacer
      replacements:
        - { text: 'href="/', with: 'href="/wiki/' }
    - name: page
      kind: Rewriter
      steps:
        - do:
            - respond: { status: 200, contentType: text/html, body: '<a href="/help">Help</a>' }
