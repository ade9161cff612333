{{- /* Flags for `proxy.tracing`. With --reuse-values, any of its values may be missing. */ -}}
{{- define "easegress.tracing.args" -}}
{{- $tracing := . | default dict -}}
{{- if $tracing.endpoint -}}
{{- range $name, $value := omit $tracing "headersSecret" "attributes" }}
{{- if ne (toString $value) "" }}
- {{ printf "--tracing-%s=%v" (kebabcase $name) $value | quote }}
{{- end }}
{{- end }}
{{- $pairs := list }}
{{- range $name, $value := $tracing.attributes }}
{{- $pairs = append $pairs (printf "%s=%s" $name (toString $value | replace "%" "%25" | replace "," "%2C")) }}
{{- end }}
{{- with $pairs }}
- {{ printf "--tracing-attributes=%s" (join "," .) | quote }}
{{- end }}
{{- end -}}
{{- end -}}
