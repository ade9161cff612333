{{- if include "easegress.private" . -}}
{{- $of := dict "root" . "component" "proxy" -}}
# The private gateway: routes that are only for clients inside the cluster.
apiVersion: v1
kind: Service
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-private" (include "easegress.fullname" .))) $of) }}
spec:
  type: ClusterIP
  selector:
    {{- include "easegress.selector" $of | nindent 4 }}
  ports:
    - { name: http, port: 80, targetPort: private, protocol: TCP }
  {{- with .Values.proxy.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with .Values.proxy.service.ipFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
{{- end }}
