# The reference entries for backends.ts. hack/generate/annotation-usage.ts explains the fields.
page: tasks/retries
annotations:
  backend-protocol:
    meaning: >-
      Sets the protocol in which the gateway calls the backend. `GRPC` is HTTP/2 without TLS, and `GRPCS` is HTTP/2 with
      TLS. `proxy-ssl-verify` says whether the backend's certificate is verified.
    format: '`HTTP`, `HTTPS`, `GRPC` or `GRPCS`. `AUTO_HTTP` counts as `HTTPS`, and `FCGI` is not supported'
    example: HTTPS
    default: in the class `easegress`, the `appProtocol` of the Service's port decides. The class `nginx` uses `HTTP`
    page: tasks/https-backend
  proxy-http-version:
    meaning: >-
      Names the version of HTTP/1 for calls to the backend. The gateway always uses 1.1, and warns if the value is
      `1.0`.
    format: '`1.1` or `1.0`'
    example: '1.1'
    default: '`1.1`'
    page: tasks/https-backend
  service-upstream:
    meaning: >-
      In ingress-nginx, sends requests to the cluster IP of the Service instead of its Pods. Here the annotation changes
      nothing.
    format: flag
    example: 'true'
    default: '`false`'
    page: guides/load-balancing
  proxy-connect-timeout:
    meaning: Sets how long the gateway waits for a connection to a Pod, including the TLS handshake.
    format: seconds
    example: '3'
    default: '10 seconds'
    page: tasks/timeouts
  proxy-read-timeout:
    meaning: >-
      Sets how long the gateway waits for the backend's response to begin, after which the client gets 504. It also sets
      how long a response or WebSocket may then stay silent.
    format: seconds
    example: '300'
    default: >-
      60 seconds until the response begins, and no limit for gRPC. A response may then be silent for 5 minutes, and a
      WebSocket for 1 hour
    page: tasks/timeouts
  proxy-next-upstream:
    meaning: >-
      Lists the failures after which a request is sent to another Pod. `http_503` and its like also retry responses with
      that status. POST and PATCH requests are only repeated with `non_idempotent`, and `off` turns retries off.
      Even with `off`, a request that no Pod has received goes to another Pod, and a request such as GET is repeated
      once if a Pod closes a kept-alive connection.
    format: >-
      `off`, or some of `error`, `timeout`, `invalid_header`, `non_idempotent`, `http_403`, `http_404`, `http_429`,
      `http_500`, `http_502`, `http_503` and `http_504`, separated by spaces
    example: error timeout http_503
    default: >-
      requests that no Pod has received are retried, and others such as GET are [repeated once if their connection
      closes](../guides/resilience.md#retries-without-a-policy). If `proxy-next-upstream-tries` or `-timeout` is set,
      the default is `error timeout`
  proxy-next-upstream-tries:
    meaning: >-
      Sets the number of attempts for a request, including the first. The [retry budget](../guides/resilience.md) still
      applies. A body over 64 KiB is only sent again with `proxy-request-buffering`.
    format: a number up to 10. `0` counts as 10, and `1` turns retries off
    example: '2'
    default: '3 attempts, if `proxy-next-upstream` or `-timeout` is set'
  proxy-next-upstream-timeout:
    meaning: Limits the time that a request may spend on retries.
    format: seconds
    example: '10'
    default: no limit
  mirror-target:
    meaning: >-
      Sends a copy of each request to this server, and discards that server's responses. The copy has the path that the
      backend gets.
    format: a URL, followed by `$request_uri`
    example: https://test.example$request_uri
    default: no copies are sent
    page: tasks/canary-release
  mirror-request-body:
    meaning: >-
      Says whether requests with a body are copied to `mirror-target`. With `off`, only GET, HEAD and OPTIONS requests
      are copied.
    format: '`on` or `off`'
    example: 'off'
    default: '`on`'
    page: tasks/canary-release
  mirror-host:
    meaning: Sets the `Host` header of the copies that `mirror-target` gets.
    format: "`$host` for the client's host, or the host of `mirror-target`. Other names are not supported"
    example: $host
    default: the host of `mirror-target`
    page: tasks/canary-release
options:
  retry-non-idempotent:
    meaning: >-
      Also repeats POST and PATCH requests on Ingresses that have retries, as `non_idempotent` in `proxy-next-upstream`
      does. The backend may then process a request twice.
    format: flag
    example: 'true'
