{{- /* Two releases with the same class would overwrite each other's status. With watchNamespaces, the lookup is not permitted. */ -}}
{{- if not .Values.watchNamespaces -}}
{{- $controller := include "easegress.ingressController" . -}}
{{- range (lookup "networking.k8s.io/v1" "IngressClass" "" "").items -}}
{{- $release := dig "metadata" "annotations" "meta.helm.sh/release-name" "" . -}}
{{- $namespace := dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" . -}}
{{- $ours := and (eq $release $.Release.Name) (eq $namespace $.Release.Namespace) -}}
{{- if and $release (not $ours) (eq .spec.controller $controller) -}}
{{- if and $namespace (lookup "v1" "Namespace" "" "default") (not (lookup "v1" "Namespace" "" $namespace)) -}}
{{- $left := list (printf "ingressclass/%s" .metadata.name) -}}
{{- range $kind, $api := dict "MutatingWebhookConfiguration" "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "admissionregistration.k8s.io/v1" "ClusterRole" "rbac.authorization.k8s.io/v1" "ClusterRoleBinding" "rbac.authorization.k8s.io/v1" -}}
{{- range (lookup $api $kind "" "").items -}}
{{- $marks := dig "metadata" "annotations" dict . | default dict -}}
{{- if and (eq (get $marks "meta.helm.sh/release-name") $release) (eq (get $marks "meta.helm.sh/release-namespace") $namespace) -}}
{{- $left = append $left (printf "%s/%s" (lower $kind) .metadata.name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- include "easegress.refuse" (printf "IngressClass %s is left over from release %s, whose namespace %s was deleted. Delete the remaining objects and install again:\n\n  kubectl delete %s" .metadata.name $release $namespace (join " " $left)) -}}
{{- end -}}
{{- include "easegress.refuse" (printf "release %s in namespace %s already serves className %s; set another className" $release $namespace $.Values.className) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and .Values.ingressClass.enabled (not .Values.watchNamespaces) -}}
{{- $name := include "easegress.ingressClass" . -}}
{{- $there := lookup "networking.k8s.io/v1" "IngressClass" "" $name -}}
{{- $marks := dig "metadata" "annotations" dict $there | default dict -}}
{{- $ours := and (eq (get $marks "meta.helm.sh/release-name") .Release.Name) (eq (get $marks "meta.helm.sh/release-namespace") .Release.Namespace) -}}
{{- if and $there (not $ours) -}}
{{- include "easegress.refuse" (printf "IngressClass %s already exists and does not belong to this release; set another className or ingressClass.name, or set ingressClass.enabled=false to serve the existing class" $name) -}}
{{- end -}}
{{- $annotations := .Values.ingressClass.annotations -}}
{{- if .Values.ingressClass.default -}}
{{- $annotations = merge (dict "ingressclass.kubernetes.io/is-default-class" "true") $annotations -}}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: IngressClass
{{ include "easegress.metadata" (dict "root" . "name" $name "cluster" true "annotations" $annotations) }}
spec:
  controller: {{ include "easegress.ingressController" . }}
{{- end }}
