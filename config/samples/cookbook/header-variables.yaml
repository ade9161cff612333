# A route tells its server about the request, in headers with variables as in nginx. Try:
#   curl -H 'X-Api-Key: k1' 'http://header-variables.localhost:8080/users/7?page=2'
#     server gets X-Method: GET
#     server gets X-Request-Uri: /users/7?page=2
#     server gets X-Path: /users/7
#     server gets X-Query: page=2
#     server gets X-Page: 2
#     server gets X-Client-Ip: 127.0.0.1
#     server gets X-Host: header-variables.localhost
#     server gets X-Full-Host: header-variables.localhost:8080
#     server gets X-Key: k1
#     server gets X-Version: v1
#     server gets X-Claimed-User: anonymous
#     server gets X-Session: none
#     server gets X-Earlier-Proxies: none
#     server gets X-Backend-Url: http://header-variables.localhost-backend/users/7
#     server gets X-Summary: GET /users/7 HTTP/1.1 from 127.0.0.1
#     server gets no X-Api-Key
#   curl -u ada:secret -H 'Cookie: theme=dark; session=s1' 'http://header-variables.localhost:8080/?version=v3'
#     server gets X-Claimed-User: ada
#     server gets X-Session: s1
#     server gets X-Version: v3
apiVersion: easegress.megaease.com/v1alpha1
kind: HTTPServer
metadata:
  name: header-variables
spec:
  port: 8080
  rules:
    - host: header-variables.localhost
      paths:
        - pathPrefix: /
          setHeaders:
            X-Method: $request_method
            X-Request-Uri: $request_uri
            X-Path: $uri
            X-Query: $query_string
            X-Page: $arg_page
            X-Client-Ip: $remote_addr
            X-Host: $host
            X-Full-Host: $http_host
            X-Key: $http_x_api_key
            # After the colon: the default, used if there is no value.
            X-Version: ${arg_version:v1}
            # The password is not checked here, so the server must not trust this name.
            X-Claimed-User: ${remote_user:anonymous}
            X-Session: ${cookie_session:none}
            X-Earlier-Proxies: ${http_x_forwarded_for:none}
            X-Backend-Url: ${scheme}://${host}-backend${uri}
            X-Summary: ${request_method} ${uri} ${server_protocol} from ${remote_addr}
            # An empty text removes the header.
            X-Api-Key: ''
          backendPool:
            servers:
              - url: http://127.0.0.1:9001
