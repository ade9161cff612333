# Nobody listens on port 9009, so the proxy fails, and the flow jumps. Try:
#   curl -i http://127.0.0.1:8080/fragile  # written by the filter `sorry`
#     server 9009 is down
#     503
apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata:
  name: fragile
spec:
  flow:
    - filter: proxy
      jumpIf:
        # The empty result is success: stop here.
        '': END
        unavailable: sorry
    - filter: sorry
  filters:
    - name: proxy
      kind: Proxy
      pools:
        - servers:
            - url: http://127.0.0.1:9009
    - name: sorry
      kind: Mock
      rules:
        - match: {}
          code: 503
          headers:
            Retry-After: '10'
          body: "Sorry, we are back soon.\n"
