{{- if .Values.metrics.podMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "keelson.metadata" (list . "") | nindent 2 }}
    {{- with .Values.metrics.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "keelson.memberLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      {{- /*
      The rules in deploy/prometheus match "keelson" in the job label. The operator's default label, NAMESPACE/NAME, may
      not contain that word.
      */}}
      relabelings:
        - {action: replace, targetLabel: job, replacement: keelson/{{ include "keelson.name" . }}}
{{- end }}
