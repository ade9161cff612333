{{- /* Gateways with addresses or proxies of their own. */ -}}

{{- /* Not empty if Gateways may have their own Service in front of the release's proxies. */ -}}
{{- define "easegress.gateways.separate" -}}
{{- if ((.Values.gatewayAPI).separate).enabled -}}true{{- end -}}
{{- end -}}

{{- /* Not empty if the operator creates Services for Gateways. */ -}}
{{- define "easegress.gateways.services" -}}
{{- if or (include "easegress.gateways.separate" .) (.Values.gatewayAPI).fleets -}}true{{- end -}}
{{- end -}}

{{- /* The ports that the operator allocates on the Pods, as in operator/dialects/gateway-api/services/port-ledger.ts. */ -}}
{{- define "easegress.gateways.podPorts" -}}
{ port: 20000, endPort: 21999, protocol: TCP }
{{- end -}}

{{- /* `proxy`, or `proxy-NAME` while templates/gateway-fleets.yaml renders a fleet. It ends the names of the objects. */ -}}
{{- define "easegress.proxyComponent" -}}
proxy{{ with .fleet }}-{{ . }}{{ end }}
{{- end -}}

{{- /* The rest of --proxy-service-accounts. */ -}}
{{- define "easegress.gateways.accounts" -}}
{{- range (.Values.gatewayAPI).fleets -}}
,{{ include "easegress.namespace" $ }}/{{ include "easegress.fullname" $ }}-proxy-{{ .name }}={{ .name }}
{{- end -}}
{{- end -}}

{{- /* The JSON for --gateway-services. */ -}}
{{- define "easegress.gateways.options" -}}
{{- $api := .Values.gatewayAPI -}}
{{- $all := $api.fleets | default list -}}
{{- if include "easegress.gateways.separate" . -}}{{- $all = append $all (dict "name" "default") -}}{{- end -}}
{{- $fleets := dict -}}
{{- range $all -}}
{{- $service := mergeOverwrite (deepCopy ($api.service | default dict)) (deepCopy (.service | default dict)) -}}
{{- if not $service.externalTrafficPolicy -}}{{- $_ := unset $service "externalTrafficPolicy" -}}{{- end -}}
{{- range $field := list "labels" "annotations" -}}
{{- $texts := dict -}}
{{- range $key, $value := get $service $field | default dict -}}{{- $_ := set $texts $key (toString $value) -}}{{- end -}}
{{- $_ := set $service $field $texts -}}
{{- end -}}
{{- $component := ternary "proxy" (print "proxy-" .name) (eq .name "default") -}}
{{- $_ := set $service "selector" (fromYaml (include "easegress.selector" (dict "root" $ "component" $component))) -}}
{{- $_ := set $fleets .name $service -}}
{{- end -}}
{{- $keys := $api.infrastructureKeys | default (ternary list (list "*") (eq (toString .Values.tenancy) "strict")) -}}
{{- $options := dict "fleets" $fleets "addresses" ($api.addresses | default list) "infrastructureKeys" $keys -}}
{{- with $api.aliasNamespaces -}}{{- $options = merge $options (dict "aliasNamespaces" . "clusterDomain" $.Values.clusterDomain) -}}{{- end -}}
{{- toJson $options -}}
{{- end -}}

{{- define "easegress.checks.gateways" -}}
{{- if include "easegress.gateways.services" . -}}
{{- $namespace := include "easegress.namespace" . -}}
{{- if not .Values.gatewayAPI.enabled -}}
{{- include "easegress.refuse" "gatewayAPI.separate and gatewayAPI.fleets require the Gateway API; set gatewayAPI.enabled=true" -}}
{{- end -}}
{{- if and .Values.watchNamespaces (not (has $namespace .Values.watchNamespaces)) -}}
{{- include "easegress.refuse" (printf "the Services of Gateways are in namespace %s; add it to watchNamespaces" $namespace) -}}
{{- end -}}
{{- $seen := dict -}}
{{- range .Values.gatewayAPI.fleets -}}
{{- if or (has .name (list "default" "separate")) (hasKey $seen .name) -}}
{{- include "easegress.refuse" (printf "gatewayAPI.fleets: the name %s is reserved or used twice; set another name" .name) -}}
{{- end -}}
{{- $_ := set $seen .name true -}}
{{- end -}}
{{- $pod := include "easegress.gateways.podPorts" . | fromYaml -}}
{{- $used := list .Values.proxy.adminPort .Values.proxy.debugPort -}}
{{- if include "easegress.gateways.separate" . -}}
{{- if .Values.proxy.hostNetwork.enabled -}}
{{- include "easegress.refuse" "with proxy.hostNetwork, gatewayAPI.separate would open every Gateway on the addresses of the nodes; use gatewayAPI.fleets or proxy.hostPort instead" -}}
{{- end -}}
{{- end -}}
{{- range (include "easegress.ports" . | fromJson).ports -}}{{- $used = concat $used (list .port .bindPort) -}}{{- end -}}
{{- range $used -}}
{{- if and (ge (int .) (int $pod.port)) (le (int .) (int $pod.endPort)) -}}
{{- include "easegress.refuse" (printf "proxies use port %d, but %d to %d are for Gateways; set another one in proxy.ports, proxy.adminPort, proxy.debugPort or privateGateway.port" (int .) (int $pod.port) (int $pod.endPort)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
