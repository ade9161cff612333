{{- /*
The environment variables for a company's HTTP proxy and CAs, as a YAML list. Takes (list root isInTenantNamespace).
*/ -}}
{{- define "easegress.egressEnv" -}}
{{- $values := (first .).Values -}}
{{- $isTenant := last . -}}
{{- $proxy := $values.httpProxy | default dict -}}
{{- with $proxy.url }}
{{- if not (regexMatch "^https?://[^@/ ]+/?$" .) }}
{{- include "easegress.refuse" "httpProxy.url must have the form http://HOST:PORT; put the user name and password into the Secret of httpProxy.credentialsSecret" }}
{{- end }}
- { name: EASEGRESS_USE_ENV_PROXY, value: 'true' }
- { name: HTTPS_PROXY, value: {{ quote . }} }
- { name: HTTP_PROXY, value: {{ quote . }} }
- { name: NO_PROXY, value: {{ append ($proxy.noProxy | default list) (print "." $values.clusterDomain) | join "," | quote }} }
{{- with $proxy.tenantHosts }}
- { name: EASEGRESS_ENV_PROXY_TENANT_HOSTS, value: {{ join "," . | quote }} }
{{- end }}
{{- with $secret := ternary $proxy.tenantCredentialsSecret $proxy.credentialsSecret $isTenant }}
{{- range list "username" "password" }}
- { name: EASEGRESS_ENV_PROXY_{{ upper . }}, valueFrom: { secretKeyRef: { name: {{ quote $secret }}, key: {{ . }}, optional: {{ $isTenant }} } } }
{{- end }}
{{- end }}
{{- end }}
{{- with $values.extraCaCerts }}
{{- /* Only the certificates are passed on, because the file may also hold a key. Linux limits a variable to 128 KiB. */}}
{{- $certificates := regexFindAll "-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----" . -1 | join "\n" }}
{{- if or (not $certificates) (gt (len $certificates) 65536) }}
{{- include "easegress.refuse" "extraCaCerts must hold up to 64 KiB of certificates as PEM; use --set-file extraCaCerts=ca.pem, and leave out the public CAs" }}
{{- end }}
- { name: EASEGRESS_EXTRA_CA_CERTS, value: {{ toJson $certificates }} }
{{- end }}
{{- end -}}
