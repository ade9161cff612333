{{- /* Lets the operator add the UDP ports of HTTP/3 to the proxies' Service. After proxy.http3 is switched off, the operator
needs the permission once more, to remove those ports. Helm looks the ports up in the cluster, and renders the Role while they
exist. Argo CD renders the chart without a cluster, so annotations keep Argo CD from pruning the Role and its binding. */ -}}
{{- if and .Values.rbac.create (include "easegress.udpService" .) }}
{{- $of := dict "root" . "component" "operator" }}
{{- $name := printf "%s-udp-ports" (include "easegress.fullname" .) }}
{{- $annotations := include "easegress.neverPruned" (.Values.commonAnnotations | default dict) | fromJson }}
{{- $metadata := include "easegress.metadata" (merge (dict "name" $name "annotations" $annotations) $of) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ $metadata }}
rules:
{{ include "easegress.access.udpPorts" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "easegress.serviceAccount" $of | quote }}, namespace: {{ include "easegress.namespace" . | quote }} }
{{- end }}
