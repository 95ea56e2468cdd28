{{- /* The members. Nothing here changes the membership when a pod stops. */ -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "keelson.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "keelson.name" . }}-peers
  {{- /* No member is ready without a quorum, so they can't start one after another. Updates still replace one pod at a time. */}}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "keelson.memberLabels" . | nindent 6 }}
  template: {{- include "keelson.memberTemplate" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec: {{- include "keelson.memberClaimSpec" . | nindent 8 }}
