{{- $service := .Values.proxy.service -}}
{{- if $service.enabled -}}
{{- $of := dict "root" . "component" "proxy" -}}
{{- $name := printf "%s-proxy" (include "easegress.fullname" .) -}}
{{- $type := include "easegress.serviceType" . -}}
{{- $policy := include "easegress.externalTrafficPolicy" . -}}
{{- $outside := or (ne $type "ClusterIP") (not (empty $service.externalIPs)) -}}
# The ports are those of proxy.ports. The operator only adds UDP ports, for proxy.http3.
apiVersion: v1
kind: Service
{{ include "easegress.metadata" (merge (dict "name" $name "annotations" $service.annotations "labels" $service.labels) $of) }}
spec:
  type: {{ $type }}
  selector:
    {{- include "easegress.selector" $of | nindent 4 }}
  ports:
    {{- include "easegress.ports.service" . | trim | nindent 4 }}
  internalTrafficPolicy: {{ $service.internalTrafficPolicy }}
  sessionAffinity: {{ $service.sessionAffinity }}
  {{- if $outside }}
  externalTrafficPolicy: {{ $policy }}
  {{- end }}
  {{- with $service.clusterIP }}
  clusterIP: {{ . | quote }}
  {{- end }}
  {{- with $service.externalIPs }}
  externalIPs: {{ toJson . }}
  {{- end }}
  {{- if eq $type "LoadBalancer" }}
  {{- with $service.loadBalancerIP }}
  loadBalancerIP: {{ . | quote }}
  {{- end }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if not $service.allocateLoadBalancerNodePorts }}
  allocateLoadBalancerNodePorts: false
  {{- end }}
  {{- if eq $policy "Local" }}
  {{- with $service.healthCheckNodePort }}
  healthCheckNodePort: {{ . }}
  {{- end }}
  {{- end }}
  {{- end }}
  {{- with $service.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
  {{- with $service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with $service.ipFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
{{- end }}
