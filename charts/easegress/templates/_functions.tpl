{{- /* Values of older releases have no `functions`. */ -}}

{{- define "easegress.functionRuntimes" -}}
{{- (.Values.functions).runtimes | default (list "inline") | join "," -}}
{{- end -}}

{{- /* (list root runtime): not empty if some namespace runs functions of that runtime. */ -}}
{{- define "easegress.functionRuntime" -}}
{{- $root := first . -}}
{{- if and ($root.Values.functions).namespaces (has (last .) (include "easegress.functionRuntimes" $root | splitList ",")) -}}true{{- end -}}
{{- end -}}

{{- define "easegress.checks.functions" -}}
{{- $pods := or (include "easegress.functionRuntime" (list . "container")) (include "easegress.functionRuntime" (list . "knative")) -}}
{{- range (.Values.functions).namespaces -}}
{{- if and $.Values.watchNamespaces (not (has . $.Values.watchNamespaces)) -}}
{{- include "easegress.refuse" (printf "functions.namespaces has %s, which the operator does not watch; add it to watchNamespaces" .) -}}
{{- end -}}
{{- if and $pods (eq . (include "easegress.namespace" $)) -}}
{{- include "easegress.refuse" (printf "functions.namespaces has %s, the namespace of the release, where the Pods of functions could mount the gateway's keys; use another namespace for functions" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
