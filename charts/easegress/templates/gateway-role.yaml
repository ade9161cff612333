{{- if and .Values.rbac.create (include "easegress.gateways.services" .) }}
{{- $of := dict "root" . "component" "operator" }}
{{- $name := printf "%s-gateways" (include "easegress.fullname" .) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "easegress.metadata" (merge (dict "name" $name) $of) }}
rules:
  # Without this rule, Gateways get no address of their own.
  - apiGroups: ['']
    resources: [services]
    verbs: [get, list, watch, create, patch, delete]
  # Without this rule, the operator cannot record which ports of the proxies belong to which Gateway.
  - apiGroups: ['']
    resources: [configmaps]
    resourceNames: ['{{ include "easegress.fullname" . }}-gateway-ports']
    verbs: [list, watch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "easegress.metadata" (merge (dict "name" $name) $of) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "easegress.serviceAccount" $of }}, namespace: {{ include "easegress.namespace" . }} }
{{- end }}
