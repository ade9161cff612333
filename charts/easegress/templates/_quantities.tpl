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

{{- /* The number that a quantity such as 500m or 1Gi stands for. It is 0 if the quantity is missing or invalid. */ -}}
{{- define "easegress.quantity" -}}
{{- $factors := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := toString . | regexFind "[a-zA-Z]*$" -}}
{{- mulf (toString . | trimSuffix $unit | float64) (get $factors $unit | default 1) -}}
{{- end -}}
