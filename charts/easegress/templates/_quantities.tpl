{{- /*
A number of MiB as a quantity in the largest whole unit, which is how the API server stores it. With another spelling,
such as 8192Mi for 8Gi, a server-side apply reports a conflict.
*/ -}}
{{- define "easegress.mebibytes" -}}
{{- if eq (mod . 1048576) 0 }}{{ div . 1048576 }}Ti
{{- else if eq (mod . 1024) 0 }}{{ div . 1024 }}Gi
{{- else }}{{ . }}Mi
{{- end }}
{{- end -}}
