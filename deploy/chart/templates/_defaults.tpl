{{/* The values whose `auto` means one thing in a new release, and another in one that an earlier chart has installed. */}}

{{/*
What `auto` means in this release, as JSON. A value that is missing there behaves as in chart 0.3.0.

It is decided at the install, and the release's ConfigMap carries it through upgrades. `helm template` can't read that, and Argo CD renders every
sync as an install. But a release that is rendered more than once must have peers.existingSecret, so only one without it is known to be new.
*/}}
{{- define "keelson.defaults" -}}
{{- if not (hasKey . "keelsonDefaults") -}}
  {{- $previous := (lookup "v1" "ConfigMap" .Release.Namespace (include "keelson.name" .)).data | default dict -}}
  {{- $defaults := get $previous "defaults" | default "{}" | fromJson -}}
  {{- if and (not $previous) (or (include "keelson.isConnected" .) (and .Release.IsInstall (not .Values.peers.existingSecret))) -}}
    {{- $_ := set $defaults "useGlobals" true -}}
    {{- /* Old claims may hold directories that their release has promised to keep. */ -}}
    {{- if not (include "keelson.memberClaims" (list . (include "keelson.name" .))) }}{{ $_ := set $defaults "maxMovedAside" 1 }}{{ end -}}
  {{- end -}}
  {{- /* Every container needs it, and a lookup is a request. */ -}}
  {{- $_ := set . "keelsonDefaults" $defaults -}}
{{- end -}}
{{- toJson .keelsonDefaults -}}
{{- end -}}

{{/* The text of such a value; empty if it is `auto`, and the release has no default for it. Takes (list $ NAME). */}}
{{- define "keelson.resolved" -}}
{{- $value := dig (last .) "auto" (pick (first .).Values (last .)) -}}
{{- if eq (toString $value) "auto" }}{{ $value = get (include "keelson.defaults" (first .) | fromJson) (last .) }}{{ end -}}
{{- /* Helm would print a large number with an exponent. */ -}}
{{- kindIs "string" $value | ternary $value (toJson $value) -}}
{{- end -}}

{{/* Not empty if lookups reach Kubernetes. Then even an empty list is an object. */}}
{{- define "keelson.isConnected" -}}
{{ if lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}true{{ end }}
{{- end -}}
