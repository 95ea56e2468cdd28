{{- /*
Restores a backup into the PVC of pod 0, as a single-member cluster. The other pods start empty and join it.

The restore is a Helm hook rather than part of a pod, so it doesn't run again if pod 0 loses its volume, even if the
value is still set. It is rendered only before the cluster exists: during an install, or during the upgrade in which a
parent chart adds this chart.

The restore is rejected if any member PVC exists, because the old members could form their own quorum and serve clients
behind the same Service.
*/ -}}
{{- $restore := .Values.restore -}}
{{- $name := include "keelson.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $source := include "keelson.restoreSource" . -}}
{{- $bump := include "keelson.bumpRevision" . -}}
{{- $previous := (lookup "v1" "ConfigMap" $namespace $name).data -}}

{{- if and $restore.file $restore.from -}}
  {{- fail "set either restore.file or restore.from" -}}
{{- else if and (int64 $bump) (not $source) -}}
  {{- fail "restore.bumpRevision needs restore.file or restore.from" -}}
{{- end -}}

{{- if and $source $previous -}}
  {{- if ne $source (get $previous "restored-from") -}}
    {{- fail "a restore runs only during `helm install`: uninstall the release, delete the members' claims, and install it again" -}}
  {{- end -}}

{{- else if $source -}}
{{- /* Tools that render without a connection may run the hooks of an install at every sync. */ -}}
{{- if not (include "keelson.isConnected" .) -}}
  {{- fail "cannot restore: the claims can't be looked up. A restore needs `helm install`, not `helm template`" -}}
{{- end -}}
{{- with include "keelson.memberClaims" (list . $name) -}}
  {{- fail (printf "cannot restore: the claim %s exists, and its member could form a second cluster. Delete the claims of all members, or install under another name" (splitList " " . | first)) -}}
{{- end -}}

{{- $pod := printf "%s-0" $name -}}
{{- $url := include "keelson.peerUrl" (list . $pod) -}}
{{- $hooks := "pre-install,pre-upgrade" -}}
{{- $claims := dict "/var/lib/keelson" (printf "data-%s" $pod) -}}
{{- $job := dict "root" . "component" "restore" "hooks" $hooks "claims" $claims "resources" .Values.resources -}}
{{- $file := "/scratch/backup.db" -}}
{{- if $restore.from -}}
  {{- $_ := set $job "before" (include "keelson.fetchContainer" .) -}}
  {{- with $restore.tlsSecret }}{{ $_ := set $job "volumes" (list (dict "name" "source-tls" "secret" (dict "secretName" . "defaultMode" 0440))) }}{{ end -}}
{{- else -}}
  {{- $backups := include "keelson.backupClaim" . -}}
  {{- if not (lookup "v1" "PersistentVolumeClaim" $namespace $backups) }}{{ fail (printf "cannot restore: the claim %s was not found" $backups) }}{{ end -}}
  {{- $_ := set $claims "/backups" $backups -}}
  {{- $file = eq $restore.file "latest" | ternary "/backups" (printf "/backups/%s" $restore.file) -}}
{{- end -}}
{{- $args := list "snapshot" "restore" $file (printf "--name=%s" $pod) "--data-dir=/var/lib/keelson" -}}
{{- $args = concat $args (list (printf "--initial-cluster=%s=%s" $pod $url) (printf "--initial-advertise-peer-urls=%s" $url)) -}}
{{- /* Each restore gets a unique cluster ID, even when the same file is restored twice. */ -}}
{{- $args = append $args (printf "--initial-cluster-token=%s" uuidv4) -}}
{{- with $bump }}{{ $args = append $args (printf "--bump-revision=%s" .) }}{{ end -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  namespace: {{ quote $namespace }}
  labels: {{- include "keelson.memberLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-weight: "-1"
    {{- /* The default policy would delete a claim of this name first. */}}
    helm.sh/hook-delete-policy: hook-failed
spec: {{- include "keelson.memberClaimSpec" . | nindent 2 }}
---
{{ include "keelson.hookJob" (set $job "args" $args) }}
{{- end }}
