{{- /* Easegress's objects cannot be installed together with their CRDs. The first installation therefore creates them in a hook,
with the labels of the release, so that the next upgrade makes them part of it. A rollback to the first revision deletes them,
so the hook runs then too. A GlobalFilter with targets is never a hook, because its routes would be open until the hook runs.
Without a cluster (`helm template`, Argo CD) no object is a hook, because Argo CD neither compares nor prunes hooks. */ -}}
{{- $namespace := include "easegress.namespace" . }}
{{- $wanted := list }}
{{- $hooks := list }}
{{- range .Values.extraObjects }}
{{- range regexSplit "(?m)^---\\s*$" (tpl (kindIs "string" . | ternary . (toYaml .)) $) -1 }}
{{- $object := fromYaml . }}
{{- $kind := printf "%s/%s" (get $object "apiVersion") (get $object "kind") }}
{{- $id := dict "apiVersion" $object.apiVersion "kind" $object.kind "namespace" (($object.metadata).namespace | default $.Release.Namespace) "name" ($object.metadata).name }}
{{- $wanted = append $wanted $id }}
{{- $lacksCrd := and (hasPrefix "easegress.megaease.com/" $kind) (not ($.Capabilities.APIVersions.Has $kind)) }}
{{- /* A cluster answers the lookup with a list, even an empty one. `helm template` gets nothing. */}}
{{- if and $lacksCrd (lookup "v1" "Service" $namespace "") }}
{{- if and (hasSuffix "/GlobalFilter" $kind) ($object.spec).targetRefs }}
{{- include "easegress.refuse" (printf "extraObjects has GlobalFilter %s, which cannot be created before its CRD exists, so routes would be served without it. Install the CRDs, and then repeat this command:\n\n  helm template %s CHART --show-only templates/crds.yaml | kubectl apply --server-side -f -" ($object.metadata).name $.Release.Name) }}
{{- end }}
{{- $hooks = append $hooks $id }}
{{- $hook := dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" }}
{{- $marks := merge (dict "meta.helm.sh/release-name" $.Release.Name "meta.helm.sh/release-namespace" $.Release.Namespace) $hook }}
{{- /* Helm 3 never removes the annotation helm.sh/hook from the object. If last-applied-configuration lists that annotation,
Argo CD removes the annotation when Argo CD takes over the release. */}}
{{- $_ := set $marks "kubectl.kubernetes.io/last-applied-configuration" (dict "apiVersion" $object.apiVersion "kind" $object.kind "metadata" (dict "annotations" $hook) | toJson) }}
{{- $metadata := dict "annotations" $marks "labels" (dict "app.kubernetes.io/managed-by" "Helm") }}
---
{{ mergeOverwrite $object (dict "metadata" $metadata) | toYaml }}
{{- else }}
---
{{ trim . }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Helm does not delete a hook's object that leaves the values. A revision with hooks therefore lists them in a ConfigMap,
and the next upgrade replaces each object that has left by a hook that deletes itself. Only a release with CRDs can have
hooks, and the user of another release may not be allowed to read ConfigMaps. */}}
{{- $record := printf "%s-hooks" (include "easegress.fullname" .) }}
{{- if $hooks }}
---
{{ dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" (dict "name" $record "namespace" $namespace) "data" (dict "objects" (toJson $hooks)) | toYaml }}
{{- else if and .Release.IsUpgrade .Values.crds.install (not .Values.watchNamespaces) }}
{{- range ((lookup "v1" "ConfigMap" $namespace $record).data).objects | default "[]" | fromJsonArray }}
{{- if and (not (has . $wanted)) ($.Capabilities.APIVersions.Has (printf "%s/%s" .apiVersion .kind)) }}
{{- $stored := lookup .apiVersion .kind .namespace .name }}
{{- $annotations := ($stored.metadata).annotations | default dict }}
{{- if and (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) (ne (get $annotations "helm.sh/resource-policy") "keep") }}
{{- $marks := dict "helm.sh/hook" "post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
---
{{ dict "apiVersion" .apiVersion "kind" .kind "metadata" (dict "name" .name "namespace" .namespace "annotations" $marks) "spec" $stored.spec | toYaml }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
