{{- /* The clients' address, which leads to ready members, and the members' own names. */ -}}
apiVersion: v1
kind: Service
metadata: {{- include "keelson.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{- include "keelson.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
apiVersion: v1
kind: Service
metadata: {{- include "keelson.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  {{- /* Members must find each other to become ready. */}}
  publishNotReadyAddresses: true
  selector: {{- include "keelson.memberLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
    - {name: metrics, port: 2381, targetPort: metrics}
