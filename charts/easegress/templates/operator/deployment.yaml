{{- include "easegress.checks" . -}}
{{- $of := dict "root" . "component" "operator" -}}
{{- $name := printf "%s-operator" (include "easegress.fullname" .) -}}
{{- $namespace := include "easegress.namespace" . -}}
apiVersion: apps/v1
kind: Deployment
{{ include "easegress.metadata" (merge (dict "name" $name "labels" .Values.operator.labels "annotations" .Values.operator.annotations) $of) }}
spec:
  replicas: {{ .Values.operator.replicaCount }}
  revisionHistoryLimit: {{ .Values.operator.revisionHistoryLimit }}
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      {{- include "easegress.selector" $of | nindent 6 }}
  template:
    {{- include "easegress.podMetadata" $of | nindent 4 }}
    spec:
      serviceAccountName: {{ include "easegress.serviceAccount" $of }}
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: {{ add (include "easegress.preStopSeconds" .Values.operator) .Values.operator.terminationGracePeriodSeconds }}
      securityContext:
        {{- include "easegress.securityContext" (list $ .Values.operator.podSecurityContext) | nindent 8 }}
      {{- with include "easegress.podPlacement" $of }}
      {{- . | trim | nindent 6 }}
      {{- end }}
      {{- with .Values.operator.initContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: operator
          args:
            - operator
            - --kubernetes
            - --release={{ include "easegress.fullname" . }}
            - --pod-name=$(POD_NAME)
            - --pod-namespace=$(POD_NAMESPACE)
            - --pod-uid=$(POD_UID)
            - --pod-address=$(POD_ADDRESS)
            - --class-name={{ .Values.className }}
            - --ingress-class={{ include "easegress.ingressClass" . }}
            - --ingress-controller={{ include "easegress.ingressController" . }}
            - --ingress-ports={{ include "easegress.ports.ingress" . }}
            {{- with .Values.ingressPublicPort }}
            - --ingress-public-port={{ . }}
            {{- end }}
            - {{ printf "--fleet-ports=%s" (include "easegress.ports.fleet" .) | replace "$(" "$$(" | squote }}
            {{- if .Values.proxy.http3 }}
            - --http3=true
            {{- end }}
            {{- if .Values.proxy.service.enabled }}
            - --udp-service={{ include "easegress.fullname" . }}-proxy
            {{- end }}
            {{- if include "easegress.private" . }}
            - --private-port={{ include "easegress.private.port" . }}
            - --private-host={{ include "easegress.fullname" . }}-private.{{ $namespace }}.svc.{{ .Values.clusterDomain }}
            {{- end }}
            {{- if (.Values.gatewayAPI).enabled }}
            - --gateway-api=true
            {{- if .Values.gatewayAPI.easegressClasses }}
            - --easegress-gateway-classes=true
            {{- end }}
            {{- if .Values.gatewayAPI.copyAllAuthHeaders }}
            - --copy-all-auth-headers=true
            {{- end }}
            {{- end }}
            {{- if (.Values.knative).enabled }}
            - --knative=true
            {{- with .Values.knative.ingressClass }}
            - --knative-class={{ . }}
            {{- end }}
            {{- if .Values.proxy.service.enabled }}
            - --knative-public-host={{ include "easegress.fullname" . }}-proxy.{{ $namespace }}.svc.{{ .Values.clusterDomain }}
            {{- end }}
            {{- end }}
            - --cluster-domain={{ .Values.clusterDomain }}
            - --listen=:{{ .Values.operator.pushPort }}
            - --peer-token-file=/run/easegress/peer/token
            - --names={{ $name }}.{{ $namespace }}.svc,{{ $name }}.{{ $namespace }}.svc.{{ .Values.clusterDomain }}
            - --proxy-service-accounts={{ $namespace }}/{{ include "easegress.serviceAccount" (dict "root" . "component" "proxy") }}{{ include "easegress.gateways.accounts" . }}
            {{- if include "easegress.gateways.services" . }}
            - {{ printf "--gateway-services=%s" (include "easegress.gateways.options" . | replace "$" "\\u0024") | quote }}
            {{- end }}
            {{- if eq (include "easegress.publishFrom" .) "addresses" }}
            - --publish-status-address={{ join "," .Values.publish.addresses }}
            {{- else if eq (include "easegress.publishFrom" .) "service" }}
            - --publish-service={{ $namespace }}/{{ include "easegress.fullname" . }}-proxy
            {{- else if eq (include "easegress.publishFrom" .) "nodes" }}
            - --publish-node-addresses
            {{- end }}
            {{- if include "easegress.webhook" . }}
            - --webhook-listen=:{{ .Values.webhook.port }}
            {{- end }}
            {{- if (.Values.mesh).enabled }}
            - --mesh=true
            - --mesh-certificate-lifetime={{ .Values.mesh.certificateLifetime | default "24h" }}
            {{- end }}
            {{- if include "easegress.injection" . }}
            - {{ printf "--mesh-sidecar=%s" (include "easegress.sidecar" . | replace "$" "\\u0024") | quote }}
            {{- end }}
            {{- if (.Values.mqttApi).enabled }}
            - --mqtt-api=:{{ .Values.mqttApi.port | default 9093 }}
            {{- end }}
            {{- if (.Values.console).enabled }}
            - --console=:{{ .Values.console.port | default 9092 }}
            {{- end }}
            - --admin=:{{ .Values.operator.adminPort }}
            {{- with .Values.operator.debugPort }}
            - --debug-port={{ . }}
            {{- end }}
            {{- with .Values.requiredFilters }}
            - --required-filters={{ join "," . }}
            {{- end }}
            {{- with .Values.watchNamespaces }}
            - --namespace={{ join "," . }}
            {{- end }}
            {{- if eq (.Values.tenancy | default "trusted") "strict" }}
            - --tenancy=strict
            {{- end }}
            {{- if (.Values.nginxClass).enabled }}
            - --nginx-class={{ .Values.nginxClass.name | default "nginx" }}
            {{- if .Values.nginxClass.classless }}
            - --nginx-classless=true
            {{- end }}
            {{- if .Values.nginxClass.publish }}
            - --nginx-publish=true
            {{- end }}
            {{- with .Values.nginxClass.config }}
            {{- if and (or (get . "add-headers") (get . "proxy-set-headers")) (not ($.Values.references).configMaps) }}
            {{- fail "nginxClass.config: add-headers and proxy-set-headers name ConfigMaps; also set references.configMaps: true" }}
            {{- end }}
            {{- /* Kubernetes expands `$(NAME)` and `$$` in arguments. */}}
            - {{ printf "--nginx-config=%s" (toJson . | replace "$" "\\u0024") | quote }}
            {{- end }}
            {{- end }}
            {{- range $protocol := list "tcp" "udp" }}
            {{- with get ($.Values.nginxClass | default dict) (print $protocol "Services") }}
            {{- if not ($.Values.references).configMaps }}
            {{- fail (printf "nginxClass.%sServices names a ConfigMap; also set references.configMaps: true" $protocol) }}
            {{- end }}
            - --{{ $protocol }}-services-configmap={{ . }}
            {{- end }}
            {{- end }}
            {{- if .Values.nginxSnippets }}
            - --nginx-snippets=true
            {{- end }}
            {{- if eq (.Values.foreignProtections | default "close") "warn" }}
            - --foreign-protections=warn
            {{- end }}
            {{- if .Values.externalNames }}
            - --external-names=true
            {{- end }}
            {{- if (.Values.references).configMaps }}
            - --config-maps=true
            {{- end }}
            {{- if (.Values.mqtt).enabled }}
            - --mqtt=true
            {{- if not (include "easegress.severalProxies" .) }}
            - --mqtt-one-proxy=true
            {{- end }}
            {{- end }}
            {{- if ((.Values.mqtt).persistence).enabled }}
            - --mqtt-volume=true
            {{- end }}
            {{- if (.Values.registries).enabled }}
            - --registries=true
            {{- end }}
            {{- if (.Values.waf).enabled }}
            - --waf=true
            {{- end }}
            {{- if (.Values.consumers).enabled }}
            - --consumers=true
            {{- end }}
            {{- if (.Values.aiGateway).enabled }}
            - --ai-gateway=true
            {{- end }}
            {{- if (.Values.acme).enabled }}
            - --acme=true
            {{- end }}
            {{- if or (.Values.registries).enabled (.Values.acme).enabled }}
            - --restrict-upstreams={{ .Values.proxy.restrictUpstreams }}
            {{- with .Values.proxy.allowUpstreams }}
            - --allow-upstreams={{ join "," . }}
            {{- end }}
            {{- with .Values.proxy.clusterNetworks }}
            - --cluster-networks={{ join "," . }}
            {{- end }}
            {{- end }}
            {{- if (.Values.customFilters).enabled }}
            {{- if not (.Values.references).configMaps }}
            {{- fail "customFilters.enabled: modules are read from ConfigMaps; also set references.configMaps: true" }}
            {{- end }}
            {{- if and .Values.watchNamespaces (not (has $namespace .Values.watchNamespaces)) }}
            {{- fail (printf "customFilters.enabled: modules are read from namespace %s; add it to watchNamespaces" $namespace) }}
            {{- end }}
            - --custom-filters-from={{ $namespace }}
            {{- end }}
            {{- with (.Values.functions).namespaces }}
            - --function-namespaces={{ join "," . }}
            - --function-runtimes={{ include "easegress.functionRuntimes" $ }}
            {{- if $.Values.proxy.service.enabled }}
            - --function-gateway={{ include "easegress.fullname" $ }}-proxy.{{ $namespace }}.svc.{{ $.Values.clusterDomain }}
            {{- end }}
            {{- with $.Values.functions.serviceAccounts }}
            - --function-service-accounts={{ join "," . }}
            {{- end }}
            {{- end }}
            {{- with .Values.defaultCertificate }}
            - --default-certificate={{ . }}
            {{- end }}
            - --log-level={{ .Values.operator.logLevel }}
            - --log-format={{ .Values.operator.logFormat }}
            {{- range .Values.operator.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          {{- include "easegress.container" $of | nindent 10 }}
          ports:
            - { name: push, containerPort: {{ .Values.operator.pushPort }} }
            - { name: admin, containerPort: {{ .Values.operator.adminPort }} }
            {{- if include "easegress.webhook" . }}
            - { name: webhook, containerPort: {{ .Values.webhook.port }} }
            {{- end }}
            {{- if (.Values.mqttApi).enabled }}
            - { name: mqtt-api, containerPort: {{ .Values.mqttApi.port | default 9093 }} }
            {{- end }}
            {{- if (.Values.console).enabled }}
            - { name: console, containerPort: {{ .Values.console.port | default 9092 }} }
            {{- end }}
          volumeMounts:
            - { name: peer-token, mountPath: /run/easegress/peer, readOnly: true }
            {{- with .Values.operator.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.operator.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        # Authenticates a replica to the leader.
        - name: peer-token
          projected:
            sources:
              - serviceAccountToken: { audience: easegress-peer, expirationSeconds: 3600, path: token }
        {{- with .Values.operator.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
