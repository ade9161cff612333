{{- range $component := ternary (list "operator" "proxy") (list "proxy") (empty .fleet) }}
{{- $of := dict "root" $ "component" $component }}
{{- with (index $.Values $component).podDisruptionBudget }}
{{- if .enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-%s" (include "easegress.fullname" $) (eq $component "proxy" | ternary (include "easegress.proxyComponent" $) $component))) $of) }}
spec:
  {{- if ne (toString .minAvailable) "" }}
  minAvailable: {{ .minAvailable }}
  {{- else }}
  maxUnavailable: {{ .maxUnavailable }}
  {{- end }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "easegress.selector" $of | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
