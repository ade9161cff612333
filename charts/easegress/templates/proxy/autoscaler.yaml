{{- with .Values.proxy.autoscaling }}
{{- if and .enabled (not .external) }}
{{- $name := printf "%s-%s" (include "easegress.fullname" $) (include "easegress.proxyComponent" $) }}
{{- $targets := dict "cpu" (include "easegress.cpuTarget" $.Values.proxy) "memory" .targetMemoryUtilizationPercentage }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
{{ include "easegress.metadata" (dict "root" $ "component" "proxy" "name" $name) }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }} }
  minReplicas: {{ .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    {{- range $resource, $percent := $targets }}
    {{- if $percent }}
    - type: Resource
      resource: { name: {{ $resource }}, target: { type: Utilization, averageUtilization: {{ $percent }} } }
    {{- end }}
    {{- end }}
    {{- with .metrics }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
