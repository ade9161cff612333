{{- if .Values.rbac.create }}
{{- $of := dict "root" . "component" "operator" }}
{{- $name := printf "%s-operator" (include "easegress.fullname" .) }}
{{- $clusterName := printf "%s:operator" (include "easegress.clusterName" .) }}
{{- $subjects := list (dict "kind" "ServiceAccount" "name" (include "easegress.serviceAccount" $of) "namespace" (include "easegress.namespace" .)) }}
{{- if not .Values.watchNamespaces }}
# Allows reading all Secrets, because a role cannot be limited to those that objects refer to.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "easegress.metadata" (merge (dict "name" $clusterName "cluster" true) $of) }}
rules:
{{ include "easegress.access.watched" . }}
{{ include "easegress.access.cluster" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
{{ include "easegress.metadata" (merge (dict "name" $clusterName "cluster" true) $of) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $clusterName | quote }} }
subjects: {{ toJson $subjects }}
---
{{- end }}
{{- range .Values.watchNamespaces }}
{{- $watched := printf "%s-watched" (include "easegress.fullname" $) }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "easegress.metadata" (merge (dict "name" $watched "namespace" .) $of) }}
rules:
{{ include "easegress.access.watched" $ }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "easegress.metadata" (merge (dict "name" $watched "namespace" .) $of) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $watched }} }
subjects: {{ toJson $subjects }}
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "easegress.metadata" (merge (dict "name" $name) $of) }}
rules:
{{ include "easegress.access.own" . }}
{{- if and .Values.watchNamespaces (not (has (include "easegress.namespace" .) .Values.watchNamespaces)) }}
{{ include "easegress.access.classFilters" . }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "easegress.metadata" (merge (dict "name" $name) $of) }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: {{ toJson $subjects }}
{{- end }}
