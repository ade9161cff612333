# The reference entries for limits.ts. hack/generate/annotation-usage.ts explains the fields.
page: tasks/rate-limit
annotations:
  limit-rps:
    meaning: >-
      Limits the requests per second of each client address, across all paths of the Ingress. Requests over the limit
      get 503, as in ingress-nginx, unless the option `limit-req-status-code` says otherwise. A client may first send a
      burst, which `limit-burst-multiplier` sets. Each proxy counts separately, and IPv6 clients are counted by their
      /64 network.
    format: count
    example: '10'
    default: no limit
  limit-rpm:
    meaning: >-
      Limits the requests per minute of each client address, in the same way as `limit-rps`. If both are set, both
      apply.
    format: count
    example: '300'
    default: no limit
  limit-burst-multiplier:
    meaning: >-
      Sets the burst of `limit-rps` and `limit-rpm`, as a multiple of the limit. With a limit of 10 and a multiplier of
      5, a client may be 50 requests ahead of its rate before it is refused.
    format: count
    example: '2'
    default: '`5`'
  limit-connections:
    meaning: >-
      Limits the requests that each client address may have in progress at one proxy, including downloads and
      WebSockets. Further requests get 503, unless the option `limit-conn-status-code` says otherwise.
    format: count
    example: '20'
    default: no limit
  limit-allowlist:
    meaning: Exempts clients in these networks from `limit-rps`, `limit-rpm` and `limit-connections`.
    format: networks
    example: '10.0.0.0/8'
    default: no client is exempt
  limit-whitelist:
    meaning: This is the older name of `limit-allowlist`, which wins if both are set.
    format: networks
    example: '10.0.0.0/8'
    default: no client is exempt
  limit-rate:
    meaning: >-
      Limits the speed at which each response is sent. As in ingress-nginx, it only applies together with
      `proxy-buffering: "on"`.
    format: a number of KiB per second
    example: '512'
    default: no limit
  limit-rate-after:
    meaning: Sends the start of each response at full speed, before `limit-rate` applies.
    format: a number of KiB
    example: '1024'
    default: '`0`'
options:
  limit-req-status-code:
    meaning: Sets the status of requests that `limit-rps` or `limit-rpm` refuses.
    format: a status from 400 to 599
    example: '429'
  limit-conn-status-code:
    meaning: Sets the status of requests that `limit-connections` refuses.
    format: a status from 400 to 599
    example: '429'
  proxy-buffering:
    meaning: Lets `limit-rate` and `proxy_cache` apply without the annotation `proxy-buffering`. Responses are streamed either way.
    format: '`on` or `off`'
    example: 'on'
