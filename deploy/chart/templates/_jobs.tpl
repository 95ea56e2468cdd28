{{/* The Jobs and their containers. */}}

{{/*
The pod template of a Job that runs one command. Takes a dict:
  root        the chart's context
  component   the component label and the container name
  args        the command's arguments
  timeout     the dial and command timeout; set it if the command connects to the cluster (as the root user)
  env         additional environment variables
  claims      PVC names by mount path
  configMap   mounted at /etc/keelson/config
  resources   overrides jobResources
  before      a container that runs first, and shares /scratch with the command
  after       a container that runs if the command has succeeded
  volumes     additional volumes for those containers
  isEarly     whether the Job runs before the release's objects are created
  isOptional  whether the Job starts even if its secrets are missing
*/}}
{{- define "keelson.jobTemplate" -}}
{{- $ := .root -}}
{{- $volumes := .volumes | default list -}}
{{- $mounts := list -}}
{{- if and .timeout $.Values.clients.tlsSecret -}}
  {{- $secret := dict "secretName" $.Values.clients.tlsSecret "defaultMode" 0440 -}}
  {{- if .isOptional }}{{ $_ := set $secret "optional" true }}{{ end -}}
  {{- $volumes = append $volumes (dict "name" "client-tls" "secret" $secret) -}}
  {{- $mounts = append $mounts (dict "name" "client-tls" "mountPath" "/etc/keelson/client-tls" "readOnly" true) -}}
{{- end -}}
{{- with .configMap -}}
  {{- $volumes = append $volumes (dict "name" "config" "configMap" (dict "name" .)) -}}
  {{- $mounts = append $mounts (dict "name" "config" "mountPath" "/etc/keelson/config" "readOnly" true) -}}
{{- end -}}
{{- range $path, $claim := .claims -}}
  {{- $volumes = append $volumes (dict "name" (base $path) "persistentVolumeClaim" (dict "claimName" $claim)) -}}
  {{- $mounts = append $mounts (dict "name" (base $path) "mountPath" $path) -}}
{{- end -}}
{{- if .before -}}
  {{- $volumes = append $volumes (dict "name" "scratch" "emptyDir" dict) -}}
  {{- $mounts = append $mounts (dict "name" "scratch" "mountPath" "/scratch") -}}
{{- end -}}
{{- $command := include "keelson.commandContainer" (set . "mounts" $mounts) -}}
{{- $containers := list -}}
{{- range compact (list .before $command .after) }}{{ $containers = append $containers (fromYaml .) }}{{ end -}}
{{- $account := include "keelson.serviceAccount" $ -}}
{{- /* A pod can't be created before its service account exists. */ -}}
{{- if and .isEarly ($.Values.serviceAccount).create }}{{ $account = "" }}{{ end -}}
{{- $labels := merge (dict "app.kubernetes.io/component" .component) (include "keelson.labels" $ | fromYaml) ($.Values.jobPodLabels | default dict) -}}
metadata:
  labels: {{- toYaml $labels | nindent 4 }}
  {{- with $.Values.jobPodAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: Never
  {{- include "keelson.podSettings" $ | nindent 2 }}
  {{- with $account }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  {{- with initial $containers }}
  initContainers: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers: {{- last $containers | list | toYaml | nindent 4 }}
  {{- with $volumes }}
  volumes: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* A container that runs `keelson`. Takes the dict of keelson.jobTemplate, with `mounts`, and `endpoint` if it calls another cluster. */}}
{{- define "keelson.commandContainer" -}}
{{- $ := .root -}}
name: {{ .component }}
{{ include "keelson.containerSettings" $ }}
args: {{- toYaml .args | nindent 2 }}
resources: {{- toYaml (.resources | default $.Values.jobResources) | nindent 2 }}
env:
  {{- include "keelson.namespaceEnv" $ | nindent 2 }}
  {{- if .timeout }}
  - {name: ETCDCTL_ENDPOINTS, value: {{ .endpoint | default (include "keelson.serviceUrl" $) | quote }}}
  - {name: ETCDCTL_DIAL_TIMEOUT, value: {{ .timeout }}}
  - {name: ETCDCTL_COMMAND_TIMEOUT, value: {{ .timeout }}}
  {{- if not .endpoint }}{{ with include "keelson.clientTlsEnv" $ }}{{ trim . | nindent 2 }}{{ end }}{{ end }}
  {{- $isOptional := .isOptional }}
  {{- with dig "root" "password" nil $.Values.auth.users }}
  - {name: ETCDCTL_USER, value: root}
  - name: ETCDCTL_PASSWORD
    valueFrom:
      secretKeyRef: {name: {{ quote .secret }}, key: {{ quote .key }}{{ if $isOptional }}, optional: true{{ end }}}
  {{- end }}
  {{- end }}
  {{- with .env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with .mounts }}
volumeMounts: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* A container that runs rclone. Takes a dict with `root`, `component`, `args` and `mounts`. */}}
{{- define "keelson.rcloneContainer" -}}
{{- $ := .root -}}
name: {{ .component }}
image: {{ include "keelson.image" (list $ (($.Values.rclone).image | default "docker.io/rclone/rclone:1.73.3")) | quote }}
{{ include "keelson.containerPolicies" $ }}
args: {{- concat .args (list "--config=" "--verbose") | toYaml | nindent 2 }}
resources: {{- toYaml $.Values.jobResources | nindent 2 }}
env: {{- include "keelson.namespaceEnv" $ | nindent 2 }}
{{- with ($.Values.rclone).existingSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
volumeMounts: {{- toYaml .mounts | nindent 2 }}
{{- end -}}

{{/* Converts s3://BUCKET/PATH to an rclone path that never creates the bucket. Other paths are unchanged. */}}
{{- define "keelson.rclonePath" -}}
{{ regexReplaceAll "^s3://" . ":s3,env_auth=true,no_check_bucket=true:" }}
{{- end -}}

{{/*
A Job that runs as a Helm hook. Takes the dict of keelson.jobTemplate, plus `hooks` and `isKept`. Set `isKept` to keep
the Job after it succeeds, so that the user can read its log. The pod of a kept Job blocks the deletion of its PVCs.
*/}}
{{- define "keelson.hookJob" -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "keelson.metadata" (list .root (printf "-%s" .component)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    helm.sh/hook-delete-policy: before-hook-creation{{ if not .isKept }},hook-succeeded{{ end }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- /* The commands retry internally. A Job that outlived its Helm command could act on outdated values. */}}
  backoffLimit: 0
  {{- $_ := set . "isEarly" (hasPrefix "pre-" .hooks) }}
  template: {{- include "keelson.jobTemplate" . | nindent 4 }}
{{- end -}}
