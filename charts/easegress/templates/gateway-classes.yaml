{{- $api := .Values.gatewayAPI | default dict }}
{{- $create := $api.createClasses | default "auto" }}
{{- $version := "" }}
{{- range list "v1beta1" "v1" }}
{{- if $.Capabilities.APIVersions.Has (printf "gateway.networking.k8s.io/%s/GatewayClass" .) }}{{ $version = . }}{{ end }}
{{- end }}
{{- if and $api.enabled (or (eq $create "always") (and (eq $create "auto") $version (not .Values.watchNamespaces))) }}
{{- $classes := list (dict "name" .Values.className "about" "Gateways share the ports and the address of Ingresses.") }}
{{- if include "easegress.gateways.separate" . }}
{{- $marks := dict "easegress.megaease.com/placement" "separate" }}
{{- $classes = append $classes (dict "name" (print .Values.className "-separate") "marks" $marks "about" "Each Gateway has its own address.") }}
{{- end }}
{{- range $api.fleets }}
{{- $marks := dict "easegress.megaease.com/fleet" .name }}
{{- $classes = append $classes (dict "name" (print $.Values.className "-" .name) "marks" $marks "about" "Each Gateway has its own address, on the proxies of this class.") }}
{{- end }}
{{- range $classes }}
---
apiVersion: gateway.networking.k8s.io/{{ $version | default "v1" }}
kind: GatewayClass
{{ include "easegress.metadata" (dict "root" $ "name" .name "cluster" true "annotations" .marks) }}
spec:
  controllerName: {{ include "easegress.ingressController" $ }}
  description: {{ .about }}
{{- end }}
{{- end }}
