{{/* The source of a restore. */}}

{{/* Identifies the source; empty without a restore. A URL may hold a signature, so only its hash is stored. */}}
{{- define "keelson.restoreSource" -}}
{{- with .Values.restore.from }}{{ sha256sum . }}{{ else }}{{ .Values.restore.file }}{{ end -}}
{{- end -}}

{{/* Non-empty if restore.from names a running cluster rather than a file. */}}
{{- define "keelson.isSourceRunning" -}}
{{ regexFind "^https?://[^/]+/?$" (.Values.restore.from | default "") }}
{{- end -}}

{{/* restore.bumpRevision as an integer, or empty for auto. */}}
{{- define "keelson.bumpRevision" -}}
{{- $value := .Values.restore.bumpRevision -}}
{{- if not (or (kindIs "invalid" $value) (eq (toString $value) "auto")) }}{{ int64 $value }}{{ end -}}
{{- end -}}

{{/* The container that writes the backup of restore.from to /scratch/backup.db. */}}
{{- define "keelson.fetchContainer" -}}
{{- $from := .Values.restore.from -}}
{{- $file := "/scratch/backup.db" -}}
{{- $fetch := dict "root" . "component" "fetch" "mounts" (list (dict "name" "scratch" "mountPath" "/scratch")) -}}
{{- if include "keelson.isSourceRunning" . -}}
  {{- with .Values.restore.tlsSecret -}}
    {{- $keys := (lookup "v1" "Secret" $.Release.Namespace .).data | required (printf "cannot restore: the secret %s was not found" .) -}}
    {{- $env := list -}}
    {{- range $variable, $key := dict "ETCDCTL_CACERT" "ca.crt" "ETCDCTL_CERT" "tls.crt" "ETCDCTL_KEY" "tls.key" -}}
      {{- if hasKey $keys $key }}{{ $env = append $env (dict "name" $variable "value" (printf "/etc/keelson/source-tls/%s" $key)) }}{{ end -}}
    {{- end -}}
    {{- $_ := set $fetch "env" $env -}}
    {{- $_ := set $fetch "mounts" (append $fetch.mounts (dict "name" "source-tls" "mountPath" "/etc/keelson/source-tls" "readOnly" true)) -}}
  {{- end -}}
  {{- $_ := merge $fetch (dict "args" (list "snapshot" "save" $file) "endpoint" (trimSuffix "/" $from) "timeout" "1m") -}}
  {{- include "keelson.commandContainer" $fetch -}}
{{- else if .Values.restore.tlsSecret -}}
  {{- fail "restore.tlsSecret is for a running cluster, but restore.from names a file" -}}
{{- else if regexMatch "^https?://" $from -}}
  {{- include "keelson.rcloneContainer" (set $fetch "args" (list "copyurl" $from $file)) -}}
{{- else -}}
  {{- $copy := list "copyto" (include "keelson.rclonePath" $from) $file "--error-on-no-transfer" -}}
  {{- include "keelson.rcloneContainer" (set $fetch "args" $copy) -}}
{{- end -}}
{{- end -}}
