# The reference entries for balancing.ts. hack/generate/annotation-usage.ts explains the fields.
page: tasks/sticky-sessions
annotations:
  load-balance:
    meaning: >-
      Sets how the gateway chooses a Pod. `round_robin` takes the Pods in turn. `ewma` takes the Pod with the fewest
      requests in progress, while ingress-nginx chooses by latency. `affinity` and `upstream-hash-by` take precedence.
    format: '`round_robin` or `ewma`'
    example: ewma
    default: the Pods in turn, unless a BackendPolicy sets another policy
  upstream-hash-by:
    meaning: >-
      Sends all requests with the same key to the same Pod, by consistent hashing. When a Pod joins or leaves, only a
      few keys move. `affinity` takes precedence. As in nginx, `$request_uri` and `$http_NAME` are what the client has
      sent, while `$uri` is the path after `rewrite-target`. A header from a login, such as one of
      `auth-response-headers`, works too. Requests whose key is empty go to the Pods in turn.
    format: >-
      up to 8 variables, such as `$remote_addr`, `$request_uri`, `$http_NAME`, `$cookie_NAME`, `$arg_NAME`, a group of the
      path such as `$1`, or a variable that a snippet sets
    example: $http_x_tenant
    default: no hashing
  upstream-hash-by-subset:
    meaning: >-
      In ingress-nginx, makes `upstream-hash-by` choose a group of Pods for each key. Here the annotation changes
      nothing.
    format: flag
    example: 'true'
    default: '`false`'
  upstream-hash-by-subset-size:
    meaning: >-
      In ingress-nginx, sets the size of the groups of `upstream-hash-by-subset`. Here the annotation changes nothing.
    format: count
    example: '3'
    default: one Pod for each key
  affinity:
    meaning: >-
      Keeps each browser on one Pod, with a cookie that the gateway sets. `affinity-mode` and the `session-cookie-*`
      annotations need this one. Cookies that ingress-nginx has set are replaced, so those clients may move to another
      Pod once.
    format: '`cookie`'
    example: cookie
    default: no sticky sessions
  affinity-mode:
    meaning: >-
      Decides what happens to sessions when Pods are added. `balanced` moves a fair share of the sessions to the new
      Pods, and `persistent` leaves every session where it is.
    format: '`balanced` or `persistent`'
    example: persistent
    default: '`balanced`'
  session-cookie-name:
    meaning: Names the cookie of `affinity`.
    format: up to 200 letters, digits, `_`, `.` and `-`
    example: route
    default: '`INGRESSCOOKIE`'
  session-cookie-path:
    meaning: Sets the `Path` attribute of the affinity cookie.
    format: a path
    example: /
    default: the path of the rule, or `/` if that path is a regular expression
  session-cookie-domain:
    meaning: Sets the `Domain` attribute of the affinity cookie, so that browsers also send the cookie to subdomains.
    format: a domain name
    example: shop.example
    default: the cookie is only sent to the requested host
  session-cookie-expires:
    meaning: Sets the lifetime of the affinity cookie, which gets both `Expires` and `Max-Age`.
    format: a number of seconds, up to 400 days
    example: '172800'
    default: the cookie ends when the browser closes
  session-cookie-max-age:
    meaning: Sets the lifetime of the affinity cookie like `session-cookie-expires`, and wins if both are set.
    format: a number of seconds, up to 400 days
    example: '172800'
    default: the cookie ends when the browser closes
  session-cookie-samesite:
    meaning: Sets the `SameSite` attribute of the affinity cookie.
    format: '`None`, `Lax` or `Strict`'
    example: Lax
    default: the attribute is not sent
  session-cookie-secure:
    meaning: Marks the affinity cookie as `Secure`, even in responses over plain HTTP.
    format: flag
    example: 'true'
    default: the cookie is `Secure` over HTTPS, and wherever browsers require that
  session-cookie-change-on-failure:
    meaning: >-
      Moves a session to another Pod for good when its Pod fails. With `false`, the session returns to its Pod once that
      Pod works again.
    format: flag
    example: 'true'
    default: '`false`'
