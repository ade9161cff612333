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
{{- range without (.Values.gatewayAPI.aliasNamespaces | default list) (include "easegress.namespace" .) }}
{{- $metadata := include "easegress.metadata" (merge (dict "name" (printf "%s-gateways" (include "easegress.clusterName" $)) "namespace" .) $of) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules:
  # Without this rule, the Gateways of this namespace get no Service.
  - apiGroups: ['']
    resources: [services]
    verbs: [create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "easegress.clusterName" $ }}-gateways }
subjects:
  - { kind: ServiceAccount, name: {{ include "easegress.serviceAccount" $of }}, namespace: {{ include "easegress.namespace" $ }} }
{{- end }}
{{- end }}
