{{- /*
The secret by which members recognize each other. An upgrade reads it back; `helm template` can't, and draws a new one each time.

It is never deleted, because peers.existingSecret may name it later. Chart 0.2.0 didn't mark it so, and Helm deletes what is no longer
rendered. So an unmarked one of this release is rendered once more, whatever peers.existingSecret says.
*/ -}}
{{- $present := lookup "v1" "Secret" .Release.Namespace (printf "%s-peers" (include "keelson.name" .)) -}}
{{- $annotations := dig "metadata" "annotations" dict $present -}}
{{- $isOwn := eq (get $annotations "meta.helm.sh/release-name") .Release.Name -}}
{{- $isGenerated := eq (dig "metadata" "labels" "app.kubernetes.io/name" "" $present) "keelson" -}}
{{- if or (not .Values.peers.existingSecret) (and $isOwn $isGenerated (not (hasKey $annotations "helm.sh/resource-policy"))) -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "keelson.metadata" (list . "-peers") | nindent 2 }}
  annotations: {{- include "keelson.keep" . | nindent 4 }}
data:
  secret: {{ dig "data" "secret" (randAlphaNum 48 | b64enc) $present }}
{{- end }}
