{{/* Names, labels and addresses. */}}

{{/* The longest suffixes must fit into 63 characters, and a CronJob's name into 52. */}}
{{- define "keelson.name" -}}
{{- $name := contains "keelson" .Release.Name | ternary .Release.Name (printf "%s-keelson" .Release.Name) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- if gt (len $name) 40 -}}
{{- fail (printf "the name %s has more than 40 characters; set fullnameOverride" $name) -}}
{{- end -}}
{{- /* Helm permits a dot or a first digit in a release's name. A Service doesn't, and the install would fail halfway. */ -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %s is not valid for a Service; set fullnameOverride to lowercase letters, digits and dashes, beginning with a letter" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "keelson.labels" -}}
app.kubernetes.io/name: keelson
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the members, but not the pods of Jobs. */}}
{{- define "keelson.memberLabels" -}}
{{ include "keelson.labels" . }}
app.kubernetes.io/component: member
{{- end -}}

{{/* The name and labels of an object. Takes (list $ SUFFIX). */}}
{{- define "keelson.metadata" -}}
{{- $ := first . -}}
name: {{ include "keelson.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "keelson.labels" $ | nindent 2 }}
  app.kubernetes.io/version: {{ $.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
{{- end -}}

{{/* A pod's host name is its name, a dot, and this. */}}
{{- define "keelson.podDomain" -}}
{{ include "keelson.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Takes (list $ POD). */}}
{{- define "keelson.peerUrl" -}}
https://{{ last . }}.{{ include "keelson.podDomain" (first .) }}:2380
{{- end -}}

{{- define "keelson.clientScheme" -}}
{{ if .Values.clients.tlsSecret }}https{{ else }}http{{ end }}
{{- end -}}

{{- define "keelson.serviceUrl" -}}
{{ include "keelson.clientScheme" . }}://{{ include "keelson.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:2379
{{- end -}}

{{- define "keelson.backupClaim" -}}
{{ .Values.backup.existingClaim | default (printf "%s-backups" (include "keelson.name" .)) }}
{{- end -}}
