{{/*
Returns one warning line for each role that can access all keys. An empty prefix may be intentional, but it can also
result from an unset variable in a pipeline, or from `prefix: !urgent/`, which YAML parses as a tag.
*/}}
{{- define "keelson.allKeysWarning" -}}
{{- $lines := list -}}
{{- range $role, $permissions := .Values.auth.roles -}}
  {{- $types := list -}}
  {{- range $permissions }}{{ if and (hasKey . "prefix") (not .prefix) }}{{ $types = append $types .type }}{{ end }}{{ end -}}
  {{- with $types -}}
    {{- $lines = append $lines (printf "The role %s has an empty prefix, which grants %s access to all keys." $role (uniq . | join " and ")) -}}
  {{- end -}}
{{- end -}}
{{- join "\n" $lines -}}
{{- end -}}
