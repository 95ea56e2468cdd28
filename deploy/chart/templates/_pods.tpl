{{/* The parts that members and Jobs share. */}}

{{- define "keelson.podSettings" -}}
automountServiceAccountToken: false
{{- /* A Service named etcd would set variables such as ETCD_PORT, and a member reads every ETCD_ variable as a flag. */}}
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "keelson.containerSettings" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* The command line's variables for TLS. The members' certificate also serves as its client certificate. */}}
{{- define "keelson.clientTlsEnv" -}}
{{- if .Values.clients.tlsSecret }}
- {name: ETCDCTL_CACERT, value: /etc/keelson/client-tls/ca.crt}
{{- end }}
{{- if .Values.clients.requireCertificate }}
- {name: ETCDCTL_CERT, value: /etc/keelson/client-tls/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/keelson/client-tls/tls.key}
{{- end }}
{{- end -}}

{{/* Takes (list VARIABLE PASSWORD), with a user's `password` of the values. */}}
{{- define "keelson.passwordEnv" -}}
- name: {{ first . }}
  valueFrom:
    secretKeyRef: {name: {{ quote (last .).secret }}, key: {{ quote (last .).key }}}
{{- end -}}

{{/*
The pod template of a Job that runs one command. Takes a dict:
  root        the chart's context
  component   its label, and the container's name
  args        the command's words
  timeout     if it calls the cluster, as root: how long it waits for a member, and for each answer
  passwords   further variables, with a user's `password` each
  claims      claims by mount path
  configMap   mounted at /etc/keelson/config
  resources   instead of jobResources
*/}}
{{- define "keelson.jobTemplate" -}}
{{- $job := . -}}
{{- $ := .root -}}
{{- $tlsSecret := and .timeout $.Values.clients.tlsSecret -}}
metadata:
  labels:
    {{- include "keelson.labels" $ | nindent 4 }}
    app.kubernetes.io/component: {{ .component }}
spec:
  restartPolicy: Never
  {{- include "keelson.podSettings" $ | nindent 2 }}
  containers:
    - name: {{ .component }}
      {{- include "keelson.containerSettings" $ | nindent 6 }}
      args: {{- toYaml .args | nindent 8 }}
      resources: {{- toYaml (.resources | default $.Values.jobResources) | nindent 8 }}
      {{- with .timeout }}
      env:
        - {name: ETCDCTL_ENDPOINTS, value: {{ include "keelson.serviceUrl" $ | quote }}}
        - {name: ETCDCTL_DIAL_TIMEOUT, value: {{ . }}}
        - {name: ETCDCTL_COMMAND_TIMEOUT, value: {{ . }}}
        {{- with include "keelson.clientTlsEnv" $ }}{{ trim . | nindent 8 }}{{ end }}
        {{- with dig "root" "password" nil $.Values.auth.users }}
        - {name: ETCDCTL_USER, value: root}
        {{- include "keelson.passwordEnv" (list "ETCDCTL_PASSWORD" .) | nindent 8 }}
        {{- end }}
        {{- range $variable, $password := $job.passwords }}
        {{- include "keelson.passwordEnv" (list $variable $password) | nindent 8 }}
        {{- end }}
      {{- end }}
      {{- if or $tlsSecret .configMap .claims }}
      volumeMounts:
        {{- if $tlsSecret }}
        - {name: client-tls, mountPath: /etc/keelson/client-tls, readOnly: true}
        {{- end }}
        {{- if .configMap }}
        - {name: config, mountPath: /etc/keelson/config, readOnly: true}
        {{- end }}
        {{- range $path, $claim := .claims }}
        - {name: {{ base $path }}, mountPath: {{ $path }}}
        {{- end }}
  volumes:
    {{- with $tlsSecret }}
    - {name: client-tls, secret: {secretName: {{ quote . }}, defaultMode: 0440}}
    {{- end }}
    {{- with .configMap }}
    - {name: config, configMap: {name: {{ . }}}}
    {{- end }}
    {{- range $path, $claim := .claims }}
    - {name: {{ base $path }}, persistentVolumeClaim: {claimName: {{ quote $claim }}}}
    {{- end }}
      {{- end }}
{{- end -}}

{{/*
A Job that Helm runs and waits for. Takes the dict of keelson.jobTemplate, with `hooks`, and `isKept` if its log is a result.
The pod of a kept Job prevents the deletion of its claims.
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
  {{- /* The commands retry by themselves. A Job that outlived its Helm command could act on outdated values. */}}
  backoffLimit: 0
  template: {{- include "keelson.jobTemplate" . | nindent 4 }}
{{- end -}}

{{/* Takes a dict with `size` and `className`. */}}
{{- define "keelson.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end -}}
