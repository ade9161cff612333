{{- /* Whether Pods get sidecars from the webhook. */ -}}
{{- define "easegress.injection" -}}
{{- if and (.Values.mesh).enabled (ne ((.Values.mesh).injection).enabled false) -}}
{{- if not (include "easegress.webhook" .) -}}
{{- include "easegress.refuse" "mesh.injection.enabled: sidecars are added by the webhook, which needs webhook.enabled and no watchNamespaces; change those, or set mesh.injection.enabled: false and write the sidecar into your Pods" -}}
{{- end -}}
true
{{- end -}}
{{- end -}}

{{- /* The value of --mesh-sidecar. */ -}}
{{- define "easegress.sidecar" -}}
{{- include "easegress.refuseNull" (list .Values.mesh "mesh" "sidecar") -}}
{{- $own := .Values.mesh.sidecar -}}
{{- include "easegress.refuseNull" (list $own "mesh.sidecar" "guaranteedResources") -}}
{{- $args := list (printf "--restrict-upstreams=%v" .Values.proxy.restrictUpstreams) -}}
{{- with .Values.proxy.allowUpstreams }}{{ $args = append $args (printf "--allow-upstreams=%s" (join "," .)) }}{{ end -}}
{{- with .Values.proxy.clusterNetworks }}{{ $args = append $args (printf "--cluster-networks=%s" (join "," .)) }}{{ end -}}
{{- $operator := printf "%s-operator.%s.svc.%s:%d" (include "easegress.fullname" .) (include "easegress.namespace" .) .Values.clusterDomain (int .Values.operator.pushPort) -}}
{{- dict
  "operator" $operator
  "intercept" true
  "networks" (.Values.mesh.networks | default list)
  "image" (include "easegress.image" .)
  "imagePullPolicy" .Values.image.pullPolicy
  "imagePullSecrets" ($own.imagePullSecrets | default list)
  "resources" ($own.resources | default dict)
  "guaranteedResources" $own.guaranteedResources
  "securityContext" (include "easegress.securityContext" (list . $own.securityContext) | fromYaml)
  "logLevel" ($own.logLevel | default "info")
  "args" (concat $args ($own.extraArgs | default list))
  "env" (concat (include "easegress.egressEnv" (list . true) | fromYamlArray) ($own.extraEnv | default list) | default list)
  | toJson -}}
{{- end -}}

{{- /* (list values path key...): refuses a null for one of these keys, because Helm then drops the chart's default. */ -}}
{{- define "easegress.refuseNull" -}}
{{- range slice . 2 -}}
{{- if kindIs "invalid" (index (first $) .) -}}
{{- include "easegress.refuse" (printf "%s.%s is null; remove it from your values to get the default, and upgrade with --reset-then-reuse-values" (index $ 1) .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
