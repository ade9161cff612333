{{- /* The number of proxies in their Deployment. */ -}}

{{- /* Not empty if the chart leaves the number to an autoscaler. */ -}}
{{- define "easegress.autoscaled" -}}
{{- with .Values.proxy -}}
{{- if or .autoscaling.enabled .autoscaling.external -}}true{{- end -}}
{{- end -}}
{{- end -}}

{{- /* This label marks a Deployment whose Helm revision omits `replicas`, because a template cannot read the previous
revision. An annotation would not do, since `kubectl rollout undo` restores old annotations. */ -}}
{{- define "easegress.autoscaledLabel" -}}
easegress.megaease.com/autoscaled
{{- end -}}

{{- /* Takes {root, name}, and gives the value of `replicas`, or nothing to omit the field. With an autoscaler the chart should
omit it, because a rollback would restore an old number. But a Deployment falls to one Pod when an upgrade removes the field.
So if the previous revision may have had the field, this revision copies the live number. */ -}}
{{- define "easegress.proxyReplicas" -}}
{{- $proxy := .root.Values.proxy -}}
{{- if not (or (include "easegress.autoscaled" .root) (kindIs "invalid" $proxy.replicaCount)) -}}
{{- int $proxy.replicaCount -}}
{{- else -}}
{{- $namespace := include "easegress.namespace" .root -}}
{{- $live := lookup "apps/v1" "Deployment" $namespace .name | default dict -}}
{{- $wasStated := not (dig "metadata" "labels" (include "easegress.autoscaledLabel" .) "" $live) -}}
{{- /* Charts up to 0.6 set no label. Their first revision omitted `replicas` if it had an autoscaler, which then
has the same chart label as the Deployment. */ -}}
{{- if and $wasStated $proxy.autoscaling.enabled (eq .root.Release.Revision 2) -}}
{{- $autoscaler := lookup "autoscaling/v2" "HorizontalPodAutoscaler" $namespace .name | default dict -}}
{{- $wasStated = ne (dig "metadata" "labels" "helm.sh/chart" "none" $autoscaler) (dig "metadata" "labels" "helm.sh/chart" "" $live) -}}
{{- end -}}
{{- /* Server-side apply only resets a field that Helm still owns. That only helps if Helm never patches on the client
side (the operation Update). Flux may do both: it upgrades with patches, and corrects drift with server-side apply. */ -}}
{{- $ownsNumber := dict -}}
{{- range dig "metadata" "managedFields" list $live -}}
{{- if hasPrefix "helm" .manager }}{{ $_ := set $ownsNumber .operation (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas") }}{{ end -}}
{{- end -}}
{{- if eq (keys $ownsNumber | join ",") "Apply" }}{{ $wasStated = $ownsNumber.Apply }}{{ end -}}
{{- if $wasStated }}{{ with dig "spec" "replicas" 0 $live }}{{ int . }}{{ end }}{{ end -}}
{{- end -}}
{{- end -}}
