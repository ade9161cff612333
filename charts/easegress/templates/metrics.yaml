{{- with .Values.metrics }}
{{- if .enabled }}
{{- $of := dict "root" $ "component" "metrics" }}
{{- $name := printf "%s-metrics" (include "easegress.fullname" $) }}
# Selects both operator and proxies, whose ports have the same name.
apiVersion: v1
kind: Service
{{ include "easegress.metadata" (merge (dict "name" $name "annotations" .annotations) $of) }}
spec:
  clusterIP: None
  # Pods that are not ready have metrics as well.
  publishNotReadyAddresses: true
  selector:
    {{- include "easegress.selector" (dict "root" $) | nindent 4 }}
  ports:
    - { name: admin, port: {{ $.Values.proxy.adminPort }}, targetPort: admin, protocol: TCP }
{{- if .serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "easegress.metadata" (merge (dict "name" $name "namespace" (.serviceMonitor.namespace | default (include "easegress.namespace" $)) "labels" .serviceMonitor.labels) $of) }}
spec:
  namespaceSelector: { matchNames: [{{ include "easegress.namespace" $ }}] }
  selector:
    matchLabels:
      {{- include "easegress.selector" $of | nindent 6 }}
  endpoints:
    - port: admin
      path: /metrics
      interval: {{ .serviceMonitor.interval }}
      scrapeTimeout: {{ .serviceMonitor.scrapeTimeout }}
      {{- with .serviceMonitor.relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .serviceMonitor.metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- if include "easegress.functionRuntime" (list $ "inline") }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-runners" (include "easegress.fullname" $)) "namespace" (.serviceMonitor.namespace | default (include "easegress.namespace" $)) "labels" .serviceMonitor.labels) $of) }}
spec:
  namespaceSelector: { matchNames: {{ toJson $.Values.functions.namespaces }} }
  selector:
    matchLabels:
      {{- include "easegress.selector" (dict "root" $ "component" "runner") | nindent 6 }}
  endpoints:
    # A port of the Pods that their Service does not list.
    - targetPort: admin
      path: /metrics
      interval: {{ .serviceMonitor.interval }}
      scrapeTimeout: {{ .serviceMonitor.scrapeTimeout }}
      # Dashboards would show the other metrics as those of proxies.
      metricRelabelings:
        - { action: keep, sourceLabels: [__name__], regex: 'easegress_runner_.*' }
{{- end }}
{{- if .serviceMonitor.sidecars }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-sidecars" (include "easegress.fullname" $)) "namespace" (.serviceMonitor.namespace | default (include "easegress.namespace" $)) "labels" .serviceMonitor.labels) $of) }}
spec:
  namespaceSelector: { any: true }
  selector:
    matchLabels: { easegress.megaease.com/sidecar: injected }
  podMetricsEndpoints:
    - port: mesh-admin
      path: /metrics
      interval: {{ .serviceMonitor.interval }}
      scrapeTimeout: {{ .serviceMonitor.scrapeTimeout }}
      # The other metrics have the names of those of proxies, so dashboards would add them to the gateway's traffic.
      metricRelabelings:
        - { action: keep, sourceLabels: [__name__], regex: 'easegress_(proxy_)?mesh_.*' }
{{- end }}
{{- end }}
{{- end }}
{{- if .prometheusRule.enabled }}
{{- $of := dict "root" $ "component" "metrics" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-rules" (include "easegress.fullname" $)) "namespace" (.prometheusRule.namespace | default (include "easegress.namespace" $)) "labels" .prometheusRule.labels) $of) }}
spec:
  groups:
    - name: {{ include "easegress.fullname" $ }}
      rules:
        {{- $disabled := .prometheusRule.disabled | default list }}
        {{- $file := $.Files.Get "files/monitoring/alerts.yaml" | replace "NAMESPACE" (include "easegress.namespace" $) | fromYaml }}
        {{- $manual := .prometheusRule.manualUrl | default "docs" | trimSuffix "/" }}
        {{- $names := list }}
        {{- range (first $file.groups).rules }}
        {{- $names = append $names .alert }}
        {{- $_ := set .annotations "runbook_url" (print $manual (trimPrefix "docs" .annotations.runbook_url)) }}
        {{- if not (has .alert $disabled) }}
        {{- toYaml (list .) | nindent 8 }}
        {{- end }}
        {{- end }}
        {{- range $disabled }}
        {{- if not (has . $names) }}
        {{- fail (printf "metrics.prometheusRule.disabled: there is no alert %q; use one of %s" . (join ", " $names)) }}
        {{- end }}
        {{- end }}
        {{- with .prometheusRule.rules }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- if (.dashboards).enabled }}
{{- $labels := merge (dict) (.dashboards.labels | default dict) (dict "grafana_dashboard" "1") }}
{{- $name := printf "%s-dashboards" (include "easegress.fullname" $) }}
{{- $namespace := .dashboards.namespace | default (include "easegress.namespace" $) }}
---
apiVersion: v1
kind: ConfigMap
{{ include "easegress.metadata" (dict "root" $ "component" "metrics" "name" $name "namespace" $namespace "labels" $labels "annotations" .dashboards.annotations) }}
data:
  {{- ($.Files.Glob "files/monitoring/*.json").AsConfig | nindent 2 }}
{{- end }}
{{- end }}
