{{/* The parts that members and Jobs share. */}}

{{/*
OpenShift assigns user and group IDs from the namespace's range, and rejects other IDs. The default IDs are therefore
omitted on OpenShift, unless the members already run with them, because their files then belong to that user.
*/}}
{{- define "keelson.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict -}}
{{- $isOpenShift := .Values.openShift -}}
{{- $running := dict -}}
{{- if not (kindIs "bool" $isOpenShift) -}}
  {{- $isOpenShift = .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
  {{- if $isOpenShift -}}
    {{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "keelson.name" .) -}}
    {{- if not $present -}}
      {{- /* During a volume expansion, the StatefulSet is deleted while its pods keep running. */ -}}
      {{- $running = lookup "v1" "Pod" .Release.Namespace (printf "%s-0" (include "keelson.name" .)) | dig "spec" "securityContext" dict -}}
    {{- /* If the StatefulSet should have pods but has none, OpenShift has rejected these IDs. */ -}}
    {{- else if or (dig "status" "replicas" 0 $present) (not (dig "spec" "replicas" 0 $present)) -}}
      {{- $running = dig "spec" "template" "spec" "securityContext" dict $present -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $id := list "runAsUser" "runAsGroup" "fsGroup" -}}
  {{- if and $isOpenShift (eq (get $context $id | int) 65532) (ne (get $running $id | int) 65532) }}{{ $context = omit $context $id }}{{ end -}}
{{- end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "keelson.podSettings" -}}
automountServiceAccountToken: false
{{- /* A Service named etcd would set variables such as ETCD_PORT, and a member reads every ETCD_ variable as a flag. */}}
enableServiceLinks: false
securityContext: {{- include "keelson.podSecurityContext" . | nindent 2 }}
{{- with include "keelson.pullSecrets" . | fromJsonArray }}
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
image: {{ include "keelson.image" (list . (printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion))) | quote }}
{{ include "keelson.containerPolicies" . }}
{{- end -}}

{{- define "keelson.containerPolicies" -}}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end -}}

{{/* TLS environment variables for the CLI, which uses the members' certificate as its client certificate. */}}
{{- define "keelson.clientTlsEnv" -}}
{{- if .Values.clients.tlsSecret }}
- {name: ETCDCTL_CACERT, value: /etc/keelson/client-tls/ca.crt}
{{- end }}
{{- if .Values.clients.requireCertificate }}
- {name: ETCDCTL_CERT, value: /etc/keelson/client-tls/tls.crt}
- {name: ETCDCTL_KEY, value: /etc/keelson/client-tls/tls.key}
{{- end }}
{{- end -}}

{{/* Defines POD_NAMESPACE, which must precede the variables that refer to it. */}}
{{- define "keelson.namespaceEnv" -}}
- name: POD_NAMESPACE
  valueFrom:
    fieldRef: {fieldPath: metadata.namespace}
{{- end -}}

{{/* The spec of a member's claim. */}}
{{- define "keelson.memberClaimSpec" -}}
{{ include "keelson.claimSpec" (dict "size" .Values.storage.size "className" (.Values.storage.className | default (include "keelson.globalClass" .))) }}
{{- end -}}

{{/*
The spec of the backup PVC. This PVC outlives its release and its storage class is immutable, so a global storage class
applies only to a new PVC.
*/}}
{{- define "keelson.backupClaimSpec" -}}
{{- $class := include "keelson.globalClass" . -}}
{{- with and $class (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "keelson.backupClaim" .)).spec -}}
  {{- $class = .storageClassName | default (hasKey . "storageClassName" | ternary "-" "") -}}
{{- end -}}
{{ include "keelson.claimSpec" (dict "size" .Values.backup.size "className" (.Values.backup.className | default $class)) }}
{{- end -}}

{{/* Takes a dict with `size` and `className`. */}}
{{- define "keelson.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ eq . "-" | ternary "" . | quote }}
{{- end }}
resources:
  requests:
    storage: {{ .size }}
{{- end -}}

{{/* The number of bytes in a quantity. Kubernetes returns 1024Mi as 1Gi, so the texts can't be compared. */}}
{{- define "keelson.bytes" -}}
{{- $suffix := regexFind "[kKMGTP]i?$" (toString .) -}}
{{- $bytes := toString . | trimSuffix $suffix | float64 -}}
{{- $power := get (dict "" 0 "K" 1 "M" 2 "G" 3 "T" 4 "P" 5) (trunc 1 $suffix | upper) -}}
{{- range until $power }}{{ $bytes = mulf $bytes (hasSuffix "i" $suffix | ternary 1024 1000) }}{{ end -}}
{{- $bytes -}}
{{- end -}}
