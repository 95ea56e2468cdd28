{{- /*
The client Service, which routes to ready members, and the headless Service, which gives each member a DNS name.
appProtocol stops a service mesh from parsing the traffic, because its retries and timeouts would duplicate writes and
terminate watches.
*/ -}}
{{- $service := .Values.service | default dict -}}
{{- $hasCredentials := or .Values.auth.users .Values.clients.requireCertificate -}}
{{- if and (has $service.type (list "NodePort" "LoadBalancer")) (not $hasCredentials) (not $service.allowUnauthenticated) -}}
  {{- fail (printf "service.type=%s would let clients outside Kubernetes read and write all keys without credentials. Set auth.users or clients.requireCertificate. If something else restricts access, set service.allowUnauthenticated=true" $service.type) -}}
{{- end -}}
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
