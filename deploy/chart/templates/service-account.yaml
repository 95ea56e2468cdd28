{{- if (.Values.serviceAccount).create -}}
apiVersion: v1
kind: ServiceAccount
{{- $metadata := include "keelson.metadata" (list . "") | fromYaml }}
{{- $_ := set $metadata "name" (include "keelson.serviceAccount" .) }}
{{- with .Values.serviceAccount.annotations }}{{ $_ := set $metadata "annotations" . }}{{ end }}
metadata: {{- toYaml $metadata | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
