apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "keelson.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "keelson.memberLabels" . | nindent 6 }}
