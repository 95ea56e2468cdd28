{{- /*
The list of members, and everything that guards a change of `replicas`.

Up: --initial-cluster lists all pods, and reaches them as a variable. New pods find the cluster and join it. A new cluster begins only if
every pod is empty.

Down: the StatefulSet stops the surplus pods, and then a Job removes their members. In the other order, a removed pod would restart and
join again. In between, the remaining pods must be a quorum of the old cluster: 5 -> 3 works, but 5 -> 2, 3 -> 1 and 2 -> 1 don't.

Two checks refuse such a step. The one in this template compares with the previous values, so it also works while all pods are stopped.
A Job asks the cluster itself, so it also covers a rollback, `helm template`, a member that is down, and a removal that has failed.
*/ -}}
{{- $name := include "keelson.name" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $template := include "keelson.memberTemplate" . | sha256sum -}}
{{- $previous := (lookup "v1" "ConfigMap" .Release.Namespace $name).data | default dict -}}
{{- $size := get $previous "size" | default 0 | int -}}
{{- $quorum := div $size 2 | add1 -}}

{{- if and (gt $replicas 0) (lt $replicas $size) -}}
  {{- if lt $replicas $quorum -}}
    {{- $advice := le $size 2 | ternary "To get a single member, restore a backup" (printf "Go to %d first" $quorum) -}}
    {{- fail (printf "replicas=%d would lose the quorum: the cluster has %d members, and needs %d running to remove the others. %s" $replicas $size $quorum $advice) -}}
  {{- end -}}
  {{- if and (eq $replicas $quorum) (ne $template (get $previous "pod-template")) -}}
    {{- fail (printf "replicas=%d together with a change of the pods would lose the quorum: a restart would leave %d of %d members running. Use two upgrades" $replicas (sub $replicas 1) $size) -}}
  {{- end -}}
{{- end -}}

{{- $seeds := list -}}
{{- range $number := until $replicas -}}
  {{- $pod := printf "%s-%d" $name $number -}}
  {{- $seeds = append $seeds (printf "%s=%s" $pod (include "keelson.peerUrl" (list $ $pod))) -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "keelson.metadata" (list . "") | nindent 2 }}
data:
  {{- /* Stopping all pods leaves the cluster as it is. Without a list, a pod that `kubectl scale` starts must not run. */}}
  {{- with join "," $seeds | default (get $previous "initial-cluster") }}
  initial-cluster: {{ quote . }}
  {{- end }}
  size: {{ $replicas | default $size | quote }}
  pod-template: {{ quote $template }}
  restored-from: {{ .Values.restore.file | default (get $previous "restored-from") | quote }}

{{- if gt $replicas 0 }}
{{- $trim := list "member" "trim" (toString $replicas) (printf "--peer-url=%s" (include "keelson.peerUrl" (list . (printf "%s-{n}" $name)))) }}
---
{{ include "keelson.hookJob" (dict "root" . "component" "check-quorum" "hooks" "pre-upgrade,pre-rollback" "args" (append $trim "--check") "timeout" "10s") }}
---
{{ include "keelson.hookJob" (dict "root" . "component" "trim" "hooks" "post-upgrade,post-rollback" "args" $trim "timeout" "4m") }}
{{- end }}
