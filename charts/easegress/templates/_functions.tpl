{{- define "easegress.functionRuntimes" -}}
{{- (.Values.functions).runtimes | default (list "inline") | join "," -}}
{{- end -}}

{{- /* (list root runtime): not empty if some namespace runs functions of that runtime. */ -}}
{{- define "easegress.functionRuntime" -}}
{{- $root := first . -}}
{{- if and ($root.Values.functions).namespaces (has (last .) (include "easegress.functionRuntimes" $root | splitList ",")) -}}true{{- end -}}
{{- end -}}

{{- define "easegress.checks.functions" -}}
{{- range (.Values.functions).namespaces -}}
{{- if and $.Values.watchNamespaces (not (has . $.Values.watchNamespaces)) -}}
{{- include "easegress.refuse" (printf "functions.namespaces has %s, which the operator does not watch; add it to watchNamespaces" .) -}}
{{- end -}}
{{- if eq . (include "easegress.namespace" $) -}}
{{- include "easegress.refuse" (printf "functions.namespaces has %s, the namespace of the release, where functions could read the gateway's keys; use another namespace for functions" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The values of `functions.runner`, with the security contexts of the operator and the probes of the proxies. */ -}}
{{- define "easegress.runnerValues" -}}
{{- include "easegress.refuseNull" (list .Values.functions "functions" "runner") -}}
{{- include "easegress.refuseNull" (list .Values.functions.runner "functions.runner" "replicaCount" "deadlineSeconds" "networkPolicy" "logLevel") -}}
{{- $values := merge (dict) (pick .Values.operator "podSecurityContext" "securityContext") (pick .Values.proxy "livenessProbe" "readinessProbe") -}}
{{- range $key, $value := .Values.functions.runner -}}
{{- $_ := set $values $key $value -}}
{{- end -}}
{{- toYaml $values -}}
{{- end -}}
