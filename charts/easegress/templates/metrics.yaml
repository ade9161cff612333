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
        - alert: EasegressProxyStale
          expr: max by (namespace, pod) (easegress_proxy_stale{namespace={{ include "easegress.namespace" $ | quote }}}) > 0
          for: 10m
          labels: { severity: warning }
          annotations: { summary: 'A proxy serves the configuration from its disk because no operator has responded.' }
        - alert: EasegressProxyOutdated
          expr: max by (namespace, pod) (easegress_proxy_snapshot_age_seconds{namespace={{ include "easegress.namespace" $ | quote }}}) > 600
          for: 5m
          labels: { severity: warning }
          annotations: { summary: 'No operator has confirmed the configuration of a proxy for ten minutes, so it may be outdated.' }
        - alert: EasegressProxyQuarantined
          expr: max by (namespace) (easegress_operator_sessions_quarantined{namespace={{ include "easegress.namespace" $ | quote }}}) > 0
          for: 5m
          labels: { severity: warning }
          annotations: { summary: 'A proxy does not acknowledge configuration changes. See the Events of its Pod.' }
        - alert: EasegressProxyStateBehind
          expr: max by (namespace, pod) (easegress_proxy_state_behind{namespace={{ include "easegress.namespace" $ | quote }}}) > 0
          for: 10m
          labels: { severity: warning }
          annotations: { summary: 'A proxy cannot save its configuration. If it restarts without an operator, it will serve an older one.' }
        - alert: EasegressNoLeader
          expr: sum by (namespace) (easegress_operator_leader{namespace={{ include "easegress.namespace" $ | quote }}}) == 0
          for: 5m
          labels: { severity: warning }
          annotations: { summary: 'No replica of the operator is the leader, so no status is written.' }
        - alert: EasegressWatchStalled
          expr: max by (namespace, pod) (easegress_operator_watches_stalled{namespace={{ include "easegress.namespace" $ | quote }}}) > 0
          for: 5m
          labels: { severity: warning }
          annotations: { summary: 'A watch of an operator on the API server has stalled, so its objects may be outdated.' }
        {{- with .prometheusRule.rules }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
