{{- /* Annotations for tools that render the chart without a cluster and apply the result themselves, such as Argo CD. */ -}}

{{- /* Takes an object's annotations, and adds those that keep Argo CD and Flux's kustomize-controller from pruning the object.
Both tools ignore `helm.sh/resource-policy` when they prune. The values of Argo CD's annotations are comma-separated lists,
so the options are appended to those that the user has set. */ -}}
{{- define "easegress.neverPruned" -}}
{{- $annotations := merge (dict) . (dict "kustomize.toolkit.fluxcd.io/prune" "disabled") -}}
{{- range $key, $option := dict "argocd.argoproj.io/sync-options" "Prune=false" "argocd.argoproj.io/compare-options" "IgnoreExtraneous" -}}
{{- $_ := set $annotations $key (list (get $annotations $key) $option | compact | join ",") -}}
{{- end -}}
{{- toJson $annotations -}}
{{- end -}}

{{- /* An annotation that changes with the Easegress objects in extraObjects. Argo CD overlooks the edit of an object that still
has the annotation of a Helm hook, but applies that edit together with a change of any other object. */ -}}
{{- define "easegress.extraObjectsChecksum" -}}
{{- $own := list -}}
{{- range .Values.extraObjects }}{{ if toJson . | contains "easegress.megaease.com/v1alpha1" }}{{ $own = append $own . }}{{ end }}{{ end -}}
{{- with $own }}easegress.megaease.com/extra-objects: {{ toJson . | sha256sum | trunc 16 | quote }}{{ end -}}
{{- end -}}
