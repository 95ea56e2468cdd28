{{- /*
The restore of a backup into the claim of pod 0, as a cluster of one. The other pods start empty, and join it.

It is a hook of `helm install`, and no part of a pod. So it doesn't run again when pod 0 loses its volume, even if the value stays set.
It is refused while any pod has a claim: old members could have a quorum of their own, and would serve clients behind the same Service.
*/ -}}
{{- $restore := .Values.restore -}}
{{- $name := include "keelson.name" . -}}
{{- $namespace := .Release.Namespace -}}

{{- if and $restore.bumpRevision (not $restore.file) -}}
  {{- fail "restore.bumpRevision needs restore.file" -}}
{{- end -}}

{{- if and $restore.file .Release.IsUpgrade -}}
  {{- if ne $restore.file (lookup "v1" "ConfigMap" $namespace $name | dig "data" "restored-from" "") -}}
    {{- fail "restore.file acts only in `helm install`: uninstall the release, delete the members' claims, and install it again" -}}
  {{- end -}}

{{- else if $restore.file -}}
{{- $backups := include "keelson.backupClaim" . -}}
{{- $claims := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items }}{{ $claims = append $claims .metadata.name }}{{ end -}}
{{- /* This also stops tools that run the hooks of an install at every sync: they render without a connection. */ -}}
{{- if not (has $backups $claims) -}}
  {{- fail (printf "cannot restore: the claim %s was not found. A restore needs `helm install`; `helm template` can't look it up" $backups) -}}
{{- end -}}
{{- range $claims -}}
  {{- if regexMatch (printf "^data-%s-[0-9]+$" (regexQuoteMeta $name)) . -}}
    {{- fail (printf "cannot restore: the claim %s exists, and its member could form a second cluster. Delete the claims of all members, or install under another name" .) -}}
  {{- end -}}
{{- end -}}

{{- $pod := printf "%s-0" $name -}}
{{- $url := include "keelson.peerUrl" (list . $pod) -}}
{{- $file := eq $restore.file "latest" | ternary "/backups" (printf "/backups/%s" $restore.file) -}}
{{- $args := list "snapshot" "restore" $file (printf "--name=%s" $pod) "--data-dir=/var/lib/keelson" -}}
{{- $args = concat $args (list (printf "--initial-cluster=%s=%s" $pod $url) (printf "--initial-advertise-peer-urls=%s" $url)) -}}
{{- /* Each restore gets its own cluster id, also from the same file. */ -}}
{{- $args = append $args (printf "--initial-cluster-token=%s" uuidv4) -}}
{{- with $restore.bumpRevision }}{{ $args = concat $args (list (printf "--bump-revision=%d" (int64 .)) "--mark-compacted") }}{{ end -}}
{{- $both := dict "/backups" $backups "/var/lib/keelson" (printf "data-%s" $pod) -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  namespace: {{ quote $namespace }}
  labels: {{- include "keelson.memberLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-weight: "-1"
    {{- /* The default policy would delete a claim of this name first. */}}
    helm.sh/hook-delete-policy: hook-failed
spec: {{- include "keelson.claimSpec" .Values.storage | nindent 2 }}
---
{{ include "keelson.hookJob" (dict "root" . "component" "restore" "hooks" "pre-install" "args" $args "claims" $both "resources" .Values.resources) }}
{{- end }}
