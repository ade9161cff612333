{{- /* The number of proxies in their Deployment, and the CPU target of their autoscaler. */ -}}

{{- /* Not empty if the chart leaves the number to an autoscaler. */ -}}
{{- define "easegress.autoscaled" -}}
{{- with .Values.proxy -}}
{{- if or .autoscaling.enabled .autoscaling.external -}}true{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Whether more than one proxy can run, apart from a rollout. */ -}}
{{- define "easegress.severalProxies" -}}
{{- if or (gt (int .Values.proxy.replicaCount) 1) (include "easegress.autoscaled" .) (ne (include "easegress.proxyKind" .) "Deployment") -}}true{{- end -}}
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

{{- /* Takes the values of `proxy`, and gives the number of threads that serve requests. The default follows usualThreads()
in proxy/settings.ts, except that the chart knows neither the node's CPUs nor the limits that a LimitRange adds. */ -}}
{{- define "easegress.proxyThreads" -}}
{{- $resources := .resources | default dict -}}
{{- $cpuLimit := include "easegress.quantity" ($resources.limits).cpu | float64 -}}
{{- $memoryLimit := include "easegress.quantity" ($resources.limits).memory | float64 -}}
{{- $threads := include "easegress.quantity" ($resources.requests).cpu | float64 | ceil | max 2 -}}
{{- if $cpuLimit }}{{ $threads = sub (floor $cpuLimit) 1 }}{{ end -}}
{{- if $memoryLimit }}{{ $threads = min $threads (div $memoryLimit 134217728) }}{{ end -}}
{{- range .extraEnv }}{{ if and (eq (toString .name) "EASEGRESS_THREADS") .value }}{{ $threads = int .value }}{{ end }}{{ end -}}
{{- if ge (int .threads) 0 }}{{ $threads = int .threads }}{{ end -}}
{{- range regexFindAll "--threads[= ][0-9]+" (join " " (.extraArgs | default list)) -1 }}{{ $threads = regexFind "[0-9]+" . | int }}{{ end -}}
{{- max 1 $threads -}}
{{- end -}}

{{- /* Takes the values of `proxy`, and gives the CPU that a saturated proxy uses at least. Like the autoscaler, it counts in
percent of the requests of all containers that keep running in the Pod. */ -}}
{{- define "easegress.saturatedCpuPercent" -}}
{{- $resources := .resources | default dict -}}
{{- $usable := include "easegress.proxyThreads" . | float64 -}}
{{- with include "easegress.quantity" ($resources.limits).cpu | float64 }}{{ $usable = minf $usable . }}{{ end -}}
{{- $containers := prepend (.extraContainers | default list) (dict "resources" $resources) -}}
{{- range .initContainers }}{{ if eq (toString .restartPolicy) "Always" }}{{ $containers = append $containers . }}{{ end }}{{ end -}}
{{- $requested := 0 -}}
{{- range $containers -}}
{{- $requested = addf $requested (include "easegress.quantity" (((.resources).requests).cpu | default ((.resources).limits).cpu)) -}}
{{- end -}}
{{- divf (mulf 100 $usable) (maxf $requested 0.001) -}}
{{- end -}}

{{- /* Takes the values of `proxy`, and gives the autoscaler's CPU target, or nothing if it has none. Kubernetes only acts a tenth
above the target, so `auto` stays at four fifths of what a saturated proxy uses. */ -}}
{{- define "easegress.cpuTarget" -}}
{{- with .autoscaling.targetCPUUtilizationPercentage -}}
{{- if eq (toString .) "auto" -}}
{{- include "easegress.saturatedCpuPercent" $ | mulf 0.8 | floor | min 70 | max 1 -}}
{{- else -}}
{{- int . -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Takes {proxy, path}: the values of a `proxy`, and how to name them. Gives a paragraph if their CPU target is too high. */ -}}
{{- define "easegress.cpuTargetWarning" -}}
{{- $scaling := .proxy.autoscaling -}}
{{- if and $scaling.enabled (not $scaling.external) -}}
{{- $target := include "easegress.cpuTarget" .proxy | int -}}
{{- $saturated := include "easegress.saturatedCpuPercent" .proxy | float64 -}}
{{- if ge (mulf $target 1.1) $saturated -}}
WARNING: {{ .path }} is {{ $target }}, and the autoscaler only acts a tenth above that.
A saturated proxy with {{ include "easegress.proxyThreads" .proxy }} data thread(s) uses about {{ int $saturated }}% of the CPU that its Pod requests, so proxies may refuse
requests while none is added. Set that value to auto, or lower it.

{{ end -}}
{{- end -}}
{{- end -}}
