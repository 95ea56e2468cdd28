{{- /*
The shared secret that authenticates members to each other. An upgrade reuses the existing value. `helm template` can't
read that value, and generates a new one each time.

The Secret is annotated so that it is never deleted, because peers.existingSecret may refer to it later. Chart 0.2.0
didn't add the annotation, and Helm deletes objects that are no longer rendered. If this release has such a Secret, it
is therefore rendered once more, regardless of peers.existingSecret.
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
