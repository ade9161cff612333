{{- /* Easegress's objects cannot be installed together with their CRDs. The first installation therefore creates them in a hook,
with the labels of the release, so that the next upgrade makes them part of it. A rollback to the first revision deletes them,
so the hook runs then too. A GlobalFilter with targets is never a hook, because its routes would be open until the hook runs. */ -}}
{{- range .Values.extraObjects }}
{{- range regexSplit "(?m)^---\\s*$" (tpl (kindIs "string" . | ternary . (toYaml .)) $) -1 }}
{{- $object := fromYaml . }}
{{- $kind := printf "%s/%s" (get $object "apiVersion") (get $object "kind") }}
{{- $lacksCrd := and (hasPrefix "easegress.megaease.com/" $kind) (not ($.Capabilities.APIVersions.Has $kind)) }}
{{- $hasTargets := and (hasSuffix "/GlobalFilter" $kind) ($object.spec).targetRefs }}
{{- /* A cluster answers the lookup with a list, even an empty one. `helm template` gets nothing. */}}
{{- if and $lacksCrd $hasTargets (lookup "v1" "Service" (include "easegress.namespace" $) "") }}
{{- include "easegress.refuse" (printf "extraObjects has GlobalFilter %s, which cannot be created before its CRD exists, so routes would be served without it. Install the CRDs, and then repeat this command:\n\n  helm template %s CHART --show-only templates/crds.yaml | kubectl apply --server-side -f -" ($object.metadata).name $.Release.Name) }}
{{- end }}
{{- if and $lacksCrd (not $hasTargets) }}
{{- $marks := dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" "meta.helm.sh/release-name" $.Release.Name "meta.helm.sh/release-namespace" $.Release.Namespace }}
{{- $metadata := dict "annotations" $marks "labels" (dict "app.kubernetes.io/managed-by" "Helm") }}
---
{{ mergeOverwrite $object (dict "metadata" $metadata) | toYaml }}
{{- else }}
---
{{ trim . }}
{{- end }}
{{- end }}
{{- end }}
