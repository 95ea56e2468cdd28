{{/* Resolves values whose `auto` setting depends on which chart version first installed the release. */}}

{{/*
Returns the meaning of `auto` for each value in this release, as JSON. A missing value behaves as in chart 0.3.0.

The defaults are chosen at install time and stored in the release's ConfigMap, so that upgrades preserve them.
*/}}
{{- define "keelson.defaults" -}}
{{- if not (hasKey . "keelsonDefaults") -}}
  {{- $previous := (lookup "v1" "ConfigMap" .Release.Namespace (include "keelson.name" .)).data | default dict -}}
  {{- $defaults := get $previous "defaults" | default "{}" | fromJson -}}
  {{- if include "keelson.isNewRelease" . -}}
    {{- $_ := set $defaults "useGlobals" true -}}
    {{- /* Existing PVCs may hold quarantined directories that an earlier release promised to keep. */ -}}
    {{- if not (include "keelson.memberClaims" (list . (include "keelson.name" .))) }}{{ $_ := set $defaults "maxMovedAside" 1 }}{{ end -}}
  {{- end -}}
  {{- /* Cache the result, because every container needs it and each lookup is an API request. */ -}}
  {{- $_ := set . "keelsonDefaults" $defaults -}}
{{- end -}}
{{- toJson .keelsonDefaults -}}
{{- end -}}

{{/*
Returns a value as text, with `auto` resolved. The result is empty if the value is `auto` and the release has no default
for it. Takes (list $ NAME).
*/}}
{{- define "keelson.resolved" -}}
{{- $value := dig (last .) "auto" (pick (first .).Values (last .)) -}}
{{- if eq (toString $value) "auto" }}{{ $value = get (include "keelson.defaults" (first .) | fromJson) (last .) }}{{ end -}}
{{- /* Helm would print a large number with an exponent. */ -}}
{{- kindIs "string" $value | ternary $value (toJson $value) -}}
{{- end -}}

{{/*
Non-empty if the release is known to be new, which means that it has no ConfigMap yet. `helm template` can't read the
ConfigMap, and Argo CD renders every sync as an install. However, a release that is rendered repeatedly must set
peers.existingSecret, so a release without that value is known to be new.
*/}}
{{- define "keelson.isNewRelease" -}}
{{- $previous := (lookup "v1" "ConfigMap" .Release.Namespace (include "keelson.name" .)).data -}}
{{- if and (not $previous) (or (include "keelson.isConnected" .) (and .Release.IsInstall (not .Values.peers.existingSecret))) }}true{{ end -}}
{{- end -}}

{{/* Non-empty if `lookup` can reach Kubernetes. In that case, it returns an object even for an empty list. */}}
{{- define "keelson.isConnected" -}}
{{ if lookup "v1" "PersistentVolumeClaim" .Release.Namespace "" }}true{{ end }}
{{- end -}}
