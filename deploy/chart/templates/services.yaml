{{- /*
The clients' address, which leads to ready members, and the members' own names.
appProtocol keeps a mesh from interpreting the connections: its retries and timeouts would repeat writes and end watches.
*/ -}}
{{- $service := .Values.service | default dict -}}
{{- $metadata := include "keelson.metadata" (list . "") | fromYaml -}}
{{- $_ := merge $metadata.labels ($service.labels | default dict) -}}
{{- with $service.annotations }}{{ $_ := set $metadata "annotations" . }}{{ end -}}
apiVersion: v1
kind: Service
metadata: {{- toYaml $metadata | nindent 2 }}
spec:
  {{- range $field, $value := pick $service "type" "loadBalancerClass" "loadBalancerSourceRanges" "externalTrafficPolicy" }}
  {{- if $value }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  selector: {{- include "keelson.memberLabels" . | nindent 4 }}
  ports:
    - name: client
      port: {{ include "keelson.servicePort" . }}
      targetPort: client
      appProtocol: tcp
      {{- with $service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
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
    - {name: client, port: 2379, targetPort: client, appProtocol: tcp}
    - {name: peer, port: 2380, targetPort: peer, appProtocol: tcp}
    - {name: metrics, port: 2381, targetPort: metrics, appProtocol: http}
