{{- /* Refuses annotations of platforms/eks.yaml that would override what the user has asked for under another key. The rules
follow docs/guide/service/annotations.md of the AWS Load Balancer Controller. */ -}}
{{- define "easegress.checks.aws" -}}
{{- $proxy := .Values.proxy -}}
{{- $aws := dict -}}
{{- range $key, $value := merge (dict) ($proxy.service.annotations | default dict) (.Values.commonAnnotations | default dict) -}}
{{- if $value }}{{ $_ := set $aws (trimPrefix "service.beta.kubernetes.io/aws-load-balancer-" $key) (toString $value) }}{{ end -}}
{{- end -}}
{{- if and $proxy.service.enabled (ne (include "easegress.serviceType" .) "ClusterIP") (eq (get $aws "scheme") "internet-facing") -}}
{{- /* The annotation `scheme` overrides the annotation `internal`. Older clusters also accept a network, such as 0.0.0.0/0,
as the value of `internal`, so every value except false asks for an internal load balancer. */ -}}
{{- range $key, $value := pick $aws "internal" "private-ipv4-addresses" -}}
{{- if not (has (lower $value) (list "false" "f" "0")) -}}
{{- include "easegress.refuse" (printf "proxy.service.annotations asks for an internal load balancer with aws-load-balancer-%s: %q, but aws-load-balancer-scheme: internet-facing makes it public. platforms/eks.yaml sets that scheme. For an internal load balancer, also set service.beta.kubernetes.io/aws-load-balancer-scheme: internal" $key $value) -}}
{{- end -}}
{{- end -}}
{{- /* If the load balancer preserves client addresses, connections come from public addresses. A proxy that only accepts the
PROXY header from private networks then never reads that header. With `instance` targets and externalTrafficPolicy Cluster,
however, a node forwards each connection from its own private address, and the header is read. */ -}}
{{- $attributes := get $aws "target-group-attributes" | nospace -}}
{{- $sendsHeader := or (pick $aws "proxy-protocol" "proxy-protocol-per-target-group") (contains "proxy_protocol_v2.enabled=true" $attributes) -}}
{{- $preserves := and (contains "preserve_client_ip.enabled=true" $attributes) (not (toJson $aws | contains "preserve_client_ip.enabled=false")) -}}
{{- $isDirect := or (eq (get $aws "nlb-target-type") "ip") (eq (include "easegress.externalTrafficPolicy" .) "Local") -}}
{{- $networks := list -}}
{{- range prepend $proxy.ports $proxy }}{{ $networks = concat $networks (.proxyProtocolFrom | default list) (.optionalProxyProtocolFrom | default list) }}{{ end -}}
{{- $arePrivate := not (empty $networks) -}}
{{- range $networks }}{{ if not (regexMatch `^(10|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.` .) }}{{ $arePrivate = false }}{{ end }}{{ end -}}
{{- if and $sendsHeader $preserves $isDirect $arePrivate -}}
{{- include "easegress.refuse" (printf "proxyProtocolFrom expects the load balancer's PROXY header from %s, but with preserve_client_ip.enabled=true connections come from the addresses of clients, so every request would fail. platforms/eks.yaml sets that attribute. In proxy.service.annotations, set service.beta.kubernetes.io/aws-load-balancer-target-group-attributes: preserve_client_ip.enabled=false,proxy_protocol_v2.enabled=true" (uniq $networks | join ", ")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
