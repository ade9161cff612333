{{- /* Whether Pods get sidecars from the webhook. The values of an older release have no `mesh`. */ -}}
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
{{- $own := .Values.mesh.sidecar | default (include "easegress.sidecarDefaults" . | fromYaml) -}}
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
  "guaranteedResources" ($own.guaranteedResources | default (include "easegress.sidecarDefaults" . | fromYaml).guaranteedResources)
  "securityContext" (include "easegress.securityContext" (list . $own.securityContext) | fromYaml)
  "logLevel" ($own.logLevel | default "info")
  "args" (concat $args ($own.extraArgs | default list))
  "env" (concat (include "easegress.egressEnv" (list . true) | fromYamlArray) ($own.extraEnv | default list) | default list)
  | toJson -}}
{{- end -}}

{{- /* For `helm upgrade --reuse-values` from a release that had no mesh. */ -}}
{{- define "easegress.sidecarDefaults" -}}
resources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { memory: 512Mi }
guaranteedResources: { cpu: 500m, memory: 256Mi }
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
  seccompProfile: { type: RuntimeDefault }
{{- end -}}
