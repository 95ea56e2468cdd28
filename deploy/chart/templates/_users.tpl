{{/*
A line for each role that has all keys; empty if there is none. An empty prefix may be meant. But it is also what remains of an unset variable
in a pipeline, or of `prefix: !urgent/`, which YAML reads as a tag.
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
