{{/* The `global` values by which a parent chart sets the registry, pull secrets and storage class of all its dependencies. */}}

{{/* Returns the supported global values that are set, as JSON. Other global values belong to other charts. */}}
{{- define "keelson.givenGlobals" -}}
{{- $given := dict -}}
{{- range $name, $value := pick (.Values.global | default dict) "imageRegistry" "imagePullSecrets" "storageClass" "defaultStorageClass" -}}
  {{- if $value }}{{ $_ := set $given $name $value }}{{ end -}}
{{- end -}}
{{- toJson $given -}}
{{- end -}}

{{/*
Returns the global values in effect, as JSON. They are validated here instead of in the schema, because a release that
ignores them must accept any type.
*/}}
{{- define "keelson.globals" -}}
{{- $globals := dict -}}
{{- if eq (include "keelson.resolved" (list . "useGlobals")) "true" }}{{ $globals = include "keelson.givenGlobals" . | fromJson }}{{ end -}}
{{- range $name, $value := $globals -}}
  {{- $isList := eq $name "imagePullSecrets" -}}
  {{- if not (kindIs ($isList | ternary "slice" "string") $value) -}}
    {{- fail (printf "global.%s must be a %s. If it is meant for another chart, set useGlobals=false" $name ($isList | ternary "list" "string")) -}}
  {{- end -}}
{{- end -}}
{{- toJson $globals -}}
{{- end -}}

{{/* Returns a warning if global values are ignored because useGlobals is `auto`. */}}
{{- define "keelson.globalsWarning" -}}
{{- $names := include "keelson.givenGlobals" . | fromJson | keys | sortAlpha -}}
{{- if and $names (not (include "keelson.resolved" (list . "useGlobals"))) -}}
global.{{ join ", global." $names }}: ignored, because this release may be older than chart 0.4.0. Set useGlobals to true or false.
{{- end -}}
{{- end -}}

{{/* An image's name, in global.imageRegistry if that applies. Takes (list $ IMAGE). */}}
{{- define "keelson.image" -}}
{{- $image := last . -}}
{{- with (include "keelson.globals" (first .) | fromJson).imageRegistry -}}
  {{- /* As in Docker, the first part is a registry if it has a dot or a port, or is localhost. */ -}}
  {{- $image = printf "%s/%s" (trimSuffix "/" .) (regexReplaceAll "^([^/]*[.:][^/]*|localhost)/" $image "") -}}
{{- end -}}
{{- $image -}}
{{- end -}}

{{/* The names of all pull secrets, as a JSON array. */}}
{{- define "keelson.pullSecrets" -}}
{{- $names := .Values.image.pullSecrets | default list -}}
{{- range $secret := (include "keelson.globals" . | fromJson).imagePullSecrets -}}
  {{- if kindIs "map" $secret }}{{ $secret = required "an entry of global.imagePullSecrets has no name" $secret.name }}{{ end -}}
  {{- $names = append $names (toString $secret) -}}
{{- end -}}
{{- uniq $names | toJson -}}
{{- end -}}

{{/*
The storage class for PVCs without a className. An empty result selects the default class, and "-" selects no class, as
in Bitnami's charts.
*/}}
{{- define "keelson.globalClass" -}}
{{- $globals := include "keelson.globals" . | fromJson -}}
{{- $globals.storageClass | default $globals.defaultStorageClass | default "" -}}
{{- end -}}
