{{- if and .Values.operator.flowSchema (not .Values.watchNamespaces) -}}
{{- $of := dict "root" . "component" "operator" -}}
{{- $namespace := include "easegress.namespace" . -}}
{{- /* The parts of the name are joined by dots, because a FlowSchema's name may not have colons, unlike that of a role. */ -}}
{{- $name := printf "%s.%s.leader" $namespace (include "easegress.fullname" .) -}}
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
{{ include "easegress.metadata" (merge (dict "name" $name "cluster" true) $of) }}
spec:
  priorityLevelConfiguration: { name: leader-election }
  matchingPrecedence: 200
  distinguisherMethod: { type: ByUser }
  rules:
    - subjects:
        - kind: ServiceAccount
          serviceAccount: { namespace: {{ $namespace }}, name: {{ include "easegress.serviceAccount" $of }} }
      resourceRules:
        - apiGroups: [coordination.k8s.io]
          resources: [leases]
          verbs: [get, create, update]
          namespaces: [{{ $namespace }}]
{{- end }}
