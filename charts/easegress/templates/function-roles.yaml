{{- if .Values.rbac.create }}
{{- $of := dict "root" . "component" "operator" }}
{{- $name := printf "%s-functions" (include "easegress.fullname" .) }}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" (include "easegress.serviceAccount" $of) "namespace" (include "easegress.namespace" .)) }}
{{- range (.Values.functions).namespaces | default list | uniq }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "easegress.metadata" (merge (dict "name" $name "namespace" .) $of) }}
rules:
{{ include "easegress.access.functions" $ }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "easegress.metadata" (merge (dict "name" $name "namespace" .) $of) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: {{ toJson $subjects }}
{{- end }}
{{- end }}
