{{- /* Refuses invalid combinations of values, with a remedy. values.schema.json checks single values. */ -}}

{{- define "easegress.refuse" -}}
{{- fail (printf "\n\n  easegress: %s\n" .) -}}
{{- end -}}

{{- define "easegress.checks" -}}
{{- include "easegress.checks.names" . -}}
{{- include "easegress.checks.proxy" . -}}
{{- include "easegress.checks.ports" . -}}
{{- include "easegress.checks.operatorPorts" . -}}
{{- include "easegress.checks.aws" . -}}
{{- include "easegress.checks.scope" . -}}
{{- include "easegress.checks.functions" . -}}
{{- include "easegress.checks.gateways" . -}}
{{- end -}}

{{- /* Not every release name is a valid name for a Service. */ -}}
{{- define "easegress.checks.names" -}}
{{- $name := include "easegress.fullname" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- include "easegress.refuse" (printf "%s-operator is not a valid name for a Service; set fullnameOverride to a name of lower-case letters, digits and hyphens that starts with a letter" $name) -}}
{{- end -}}
{{- $accounts := list -}}
{{- range list "operator" "proxy" -}}{{- $accounts = append $accounts (include "easegress.serviceAccount" (dict "root" $ "component" .)) -}}{{- end -}}
{{- if eq (first $accounts) (last $accounts) -}}
{{- include "easegress.refuse" (printf "operator and proxies both use ServiceAccount %s, which gives proxies the permissions of the operator; set another proxy.serviceAccount.name" (first $accounts)) -}}
{{- end -}}
{{- end -}}

{{- define "easegress.checks.ports" -}}
{{- $proxy := .Values.proxy -}}
{{- $ports := (include "easegress.ports" . | fromJson).ports -}}
{{- if include "easegress.private" . -}}
{{- $private := include "easegress.private.port" . | int -}}
{{- if and $proxy.hostNetwork.enabled (not (.Values.privateGateway).onNodes) -}}
{{- include "easegress.refuse" (printf "with proxy.hostNetwork, the private gateway listens on port %d of the nodes; close that port to clients outside the cluster and set privateGateway.onNodes=true" $private) -}}
{{- end -}}
{{- range $proxy.ports -}}
{{- if eq .name "private" -}}
{{- include "easegress.refuse" "the private gateway has a port called private; set another name for that entry of proxy.ports" -}}
{{- else if has $private (list (int .port) (int (.bindPort | default .port))) -}}
{{- include "easegress.refuse" (printf "port %s of proxy.ports and the private gateway both use %d; set another privateGateway.port" .name $private) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $field := list "name" "port" "bindPort" "hostPort" "nodePort" -}}
{{- $seen := dict -}}
{{- range $ports -}}
{{- $value := get . $field -}}
{{- if $value -}}
{{- $text := print (toString $value) (ternary "/UDP" "" (and (eq (toString .stream) "udp") (ne $field "name"))) -}}
{{- if hasKey $seen $text -}}
{{- include "easegress.refuse" (printf "two entries of proxy.ports have %s %s; set another one for %s" $field $text .name) -}}
{{- end -}}
{{- $_ := set $seen $text true -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and ($.Values.mqttApi).enabled (not ($.Values.mqtt).enabled) -}}
{{- include "easegress.refuse" "mqttApi.enabled is set, but MQTTProxies are not read; set mqtt.enabled=true" -}}
{{- end -}}
{{- range $ports -}}
{{- if and .mqttNamespace (not ($.Values.mqtt).enabled) -}}
{{- include "easegress.refuse" (printf "port %s has an mqttNamespace, but MQTTProxies are not read; set mqtt.enabled=true" .name) -}}
{{- end -}}
{{- if ternary .https .gatewayNamespace (not (empty .stream)) -}}
{{- include "easegress.refuse" (printf "port %s: gatewayNamespace requires stream, which excludes https; remove one of them" .name) -}}
{{- end -}}
{{- if and .stream .optionalProxyProtocolFrom -}}
{{- include "easegress.refuse" (printf "port %s: stream excludes optionalProxyProtocolFrom, because the server may speak first; use proxyProtocolFrom" .name) -}}
{{- end -}}
{{- if and .trustedHops (not (hasKey . "realIpFrom")) -}}
{{- include "easegress.refuse" (printf "port %s has trustedHops, but no peer may state hops; set realIpFrom of that port to your load balancers" .name) -}}
{{- end -}}
{{- if and .trustForwardedProto (not (hasKey . "realIpFrom")) -}}
{{- include "easegress.refuse" (printf "port %s has trustForwardedProto, but no peer may state the protocol; set realIpFrom of that port to your load balancers" .name) -}}
{{- end -}}
{{- $ofHttp := omit . "name" "port" "bindPort" "nodePort" "hostPort" "appProtocol" "expose" "mqttNamespace" -}}
{{- if and .mqttNamespace $ofHttp -}}
{{- include "easegress.refuse" (printf "port %s is for MQTT and takes its settings from the MQTTProxy; move %s there" .name (keys $ofHttp | sortAlpha | join ", ")) -}}
{{- end -}}
{{- if has (int .bindPort) (list (int $proxy.adminPort) (int $proxy.debugPort)) -}}
{{- include "easegress.refuse" (printf "port %s uses %d, which is also proxy.adminPort or proxy.debugPort; set another bindPort for it" .name (int .bindPort)) -}}
{{- end -}}
{{- if and $proxy.hostNetwork.enabled (lt (int .bindPort) 1024) (not $proxy.hostNetwork.unprivilegedPorts) -}}
{{- include "easegress.refuse" (printf "with proxy.hostNetwork, proxies may not listen on %[2]d for port %[1]s; use proxy.hostPort.enabled=true instead, or set a bindPort of 1024 or more, or set the sysctl net.ipv4.ip_unprivileged_port_start=0 on the nodes and proxy.hostNetwork.unprivilegedPorts=true" .name (int .bindPort)) -}}
{{- end -}}
{{- end -}}
{{- range $use, $tls := dict "http" false "https" true -}}
{{- $name := get $.Values.ingressPorts $use -}}
{{- $found := dict -}}
{{- range $ports -}}{{- if eq .name $name -}}{{- $found = . -}}{{- end -}}{{- end -}}
{{- if not $found -}}
{{- include "easegress.refuse" (printf "ingressPorts.%s is %q, but proxy.ports has no port of this name; add {name: %s, port: %s} or use another name" $use $name $name (ternary "443, https: true" "80" $tls)) -}}
{{- else if or $found.mqttNamespace $found.stream -}}
{{- include "easegress.refuse" (printf "ingressPorts.%s is port %q, which is for %s; use another port" $use $name ($found.stream | default "mqtt" | upper)) -}}
{{- else if ne ($found.https | default false) $tls -}}
{{- include "easegress.refuse" (printf "ingressPorts.%s is port %q, which has `https: %t`; set `https: %t` for it or use another port" $use $name ($found.https | default false) $tls) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* An operator that cannot bind a port does not start. */ -}}
{{- define "easegress.checks.operatorPorts" -}}
{{- $operator := .Values.operator -}}
{{- $ports := list (list "operator.pushPort" $operator.pushPort) (list "operator.adminPort" $operator.adminPort) -}}
{{- if include "easegress.webhook" . }}{{ $ports = append $ports (list "webhook.port" .Values.webhook.port) }}{{ end -}}
{{- range $name := list "console" "mqttApi" -}}
{{- $part := index $.Values $name | default dict -}}
{{- if $part.enabled }}{{ $ports = append $ports (list (printf "%s.port" $name) $part.port) }}{{ end -}}
{{- end -}}
{{- $used := dict -}}
{{- range append $ports (list "operator.debugPort" $operator.debugPort) -}}
{{- $port := last . | int | toString -}}
{{- if and (last .) (hasKey $used $port) -}}
{{- include "easegress.refuse" (printf "%s is %s, which is also %s; set another one, such as 9094" (first .) $port (get $used $port)) -}}
{{- end -}}
{{- $_ := set $used $port (first .) -}}
{{- end -}}
{{- end -}}

{{- define "easegress.checks.proxy" -}}
{{- $proxy := .Values.proxy -}}
{{- $type := include "easegress.serviceType" . -}}
{{- if and $proxy.hostPort.enabled $proxy.hostNetwork.enabled -}}
{{- include "easegress.refuse" "proxy.hostPort and proxy.hostNetwork are both enabled, but one of them is enough; set proxy.hostNetwork.enabled=false" -}}
{{- end -}}
{{- if and (not $proxy.service.enabled) (not (include "easegress.onNode" .)) -}}
{{- include "easegress.refuse" "with proxy.service.enabled=false, clients cannot reach the proxies; set it to true, or set proxy.hostPort.enabled=true" -}}
{{- end -}}
{{- $autoscaler := $proxy.autoscaling.external | empty | ternary "enabled" "external" -}}
{{- if and (include "easegress.autoscaled" .) (eq $proxy.kind "DaemonSet") -}}
{{- include "easegress.refuse" (printf "a DaemonSet runs one proxy per node and cannot be scaled; set proxy.kind=Deployment or proxy.autoscaling.%s=false" $autoscaler) -}}
{{- end -}}
{{- if ((.Values.mqtt).persistence).enabled -}}
{{- if not .Values.mqtt.enabled -}}
{{- include "easegress.refuse" "mqtt.persistence.enabled is set, but MQTTProxies are not read; set mqtt.enabled=true" -}}
{{- else if include "easegress.severalProxies" . -}}
{{- include "easegress.refuse" (printf "mqtt.persistence is for one proxy; set proxy.replicaCount=1, proxy.kind=Deployment and proxy.autoscaling.%s=false, or give the MQTTProxies store.redis instead" $autoscaler) -}}
{{- end -}}
{{- end -}}
{{- if and $proxy.autoscaling.enabled (not $proxy.autoscaling.external) -}}
{{- $scaling := $proxy.autoscaling -}}
{{- if gt (int $scaling.minReplicas) (int $scaling.maxReplicas) -}}
{{- include "easegress.refuse" (printf "proxy.autoscaling.minReplicas is %d, but maxReplicas is only %d; raise maxReplicas" (int $scaling.minReplicas) (int $scaling.maxReplicas)) -}}
{{- end -}}
{{- range $resource, $target := dict "cpu" $scaling.targetCPUUtilizationPercentage "memory" $scaling.targetMemoryUtilizationPercentage -}}
{{- if and $target (not (dig "requests" $resource "" ($proxy.resources | default dict))) -}}
{{- include "easegress.refuse" (printf "autoscaling by %s needs a resource request, because its target is a percentage of it; set proxy.resources.requests.%s, or set the target to 0" $resource $resource) -}}
{{- end -}}
{{- end -}}
{{- if not (or $scaling.targetCPUUtilizationPercentage $scaling.targetMemoryUtilizationPercentage $scaling.metrics) -}}
{{- include "easegress.refuse" "proxy.autoscaling has no metric; set targetCPUUtilizationPercentage or metrics" -}}
{{- end -}}
{{- end -}}
{{- if and (eq $type "ClusterIP") (eq $proxy.service.externalTrafficPolicy "Local") (not $proxy.service.externalIPs) -}}
{{- include "easegress.refuse" "proxy.service.externalTrafficPolicy is Local, which has no effect on a Service of type ClusterIP; set it to Cluster" -}}
{{- end -}}
{{- $ranges := without ($proxy.service.loadBalancerSourceRanges | default list) "0.0.0.0/0" "::/0" -}}
{{- if and $proxy.service.enabled (eq $type "NodePort") $ranges -}}
{{- include "easegress.refuse" "proxy.service.loadBalancerSourceRanges does not restrict a Service with proxy.service.type=NodePort; set that type to LoadBalancer, or move the ranges to the firewall of your nodes" -}}
{{- end -}}
{{- if and $proxy.service.healthCheckNodePort (or (ne $type "LoadBalancer") (eq $proxy.service.externalTrafficPolicy "Cluster")) -}}
{{- include "easegress.refuse" "proxy.service.healthCheckNodePort requires type LoadBalancer and externalTrafficPolicy Local; set both, or set healthCheckNodePort to 0" -}}
{{- end -}}
{{- if and (eq $proxy.dnsPolicy "None") (not $proxy.dnsConfig.nameservers) -}}
{{- include "easegress.refuse" "with proxy.dnsPolicy=None, Pods have no name server; set proxy.dnsConfig.nameservers" -}}
{{- end -}}
{{- range $component := list "operator" "proxy" -}}
{{- $signal := ((index $.Values $component).lifecycle).stopSignal | default "SIGTERM" -}}
{{- if ne $signal "SIGTERM" -}}
{{- include "easegress.refuse" (printf "%s.lifecycle.stopSignal is %s, but a graceful shutdown needs SIGTERM; remove stopSignal" $component $signal) -}}
{{- end -}}
{{- $budget := (index $.Values $component).podDisruptionBudget -}}
{{- if $budget.enabled -}}
{{- $stated := list -}}
{{- range list $budget.minAvailable $budget.maxUnavailable -}}{{- if ne (toString .) "" -}}{{- $stated = append $stated . -}}{{- end -}}{{- end -}}
{{- if ne (len $stated) 1 -}}
{{- include "easegress.refuse" (printf "%s.podDisruptionBudget must have exactly one of minAvailable and maxUnavailable; set the other to ''" $component) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "easegress.checks.scope" -}}
{{- if and (eq (include "easegress.publishFrom" .) "service") (not .Values.proxy.service.enabled) -}}
{{- include "easegress.refuse" "publish.from=service requires proxy.service.enabled=true; set that, or use publish.addresses or publish.from=nodes" -}}
{{- end -}}
{{- if and .Values.metrics.serviceMonitor.enabled (not .Values.metrics.enabled) -}}
{{- include "easegress.refuse" "metrics.serviceMonitor requires the metrics Service; set metrics.enabled=true" -}}
{{- end -}}
{{- if and (not .Values.operator.serviceAccount.create) (not .Values.operator.serviceAccount.name) -}}
{{- include "easegress.refuse" "operator.serviceAccount.create=false without a name would give the operator's permissions to the default ServiceAccount of the namespace; set operator.serviceAccount.name" -}}
{{- end -}}
{{- if and (not .Values.proxy.serviceAccount.create) (not .Values.proxy.serviceAccount.name) -}}
{{- include "easegress.refuse" "proxy.serviceAccount.create=false without a name would let every Pod in the namespace connect as a proxy; set proxy.serviceAccount.name" -}}
{{- end -}}
{{- end -}}
