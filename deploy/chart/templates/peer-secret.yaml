{{- /* The secret by which members recognize each other. An upgrade reads it back; `helm template` can't, and draws a new one each time. */ -}}
{{- if not .Values.peers.existingSecret -}}
{{- $present := lookup "v1" "Secret" .Release.Namespace (printf "%s-peers" (include "keelson.name" .)) -}}
apiVersion: v1
kind: Secret
metadata: {{- include "keelson.metadata" (list . "-peers") | nindent 2 }}
data:
  secret: {{ dig "data" "secret" (randAlphaNum 48 | b64enc) $present }}
{{- end }}
