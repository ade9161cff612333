{{- if (.Values.mqttApi).enabled }}
{{- $of := dict "root" . "component" "operator" }}
apiVersion: v1
kind: Service
{{ include "easegress.metadata" (merge (dict "name" (printf "%s-mqtt-api" (include "easegress.fullname" .))) $of) }}
spec:
  selector:
    {{- include "easegress.selector" $of | nindent 4 }}
  ports:
    - { name: http, port: 80, targetPort: mqtt-api, protocol: TCP }
{{- end }}
