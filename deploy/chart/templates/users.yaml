{{- /* Users and roles: a file for `keelson auth apply`, and the Job that applies it. It receives the passwords as variables. */ -}}
{{- $auth := .Values.auth -}}
{{- if or $auth.users $auth.roles -}}
{{- if not (dig "root" "password" nil $auth.users) -}}
  {{- fail "auth needs auth.users.root.password: the chart's Jobs sign in with it" -}}
{{- end -}}
{{- /* A cluster with earlier data may already have such a permission, so there the Job decides. */ -}}
{{- range $role, $permissions := $auth.roles -}}
  {{- range $permissions -}}
    {{- if and (hasKey . "prefix") (not .prefix) (include "keelson.isNewRelease" $) (not (include "keelson.restoreSource" $)) (not (include "keelson.memberClaims" (list $ (include "keelson.name" $)))) -}}
      {{- fail (printf "role %s has an empty prefix; to grant all keys, use allKeys: true instead" $role) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- $name := printf "%s-users" (include "keelson.name" .) -}}
{{- $users := dict -}}
{{- $passwords := list -}}
{{- range $user, $given := $auth.users -}}
  {{- $roles := $given.roles | default list -}}
  {{- range without $roles "root" -}}
    {{- if not (hasKey $auth.roles .) }}{{ fail (printf "user %s has the role %s, which is missing from auth.roles" $user .) }}{{ end -}}
  {{- end -}}
  {{- $entry := dict "roles" (eq $user "root" | ternary (append $roles "root") $roles | uniq) -}}
  {{- with $given.password -}}
    {{- $variable := printf "PASSWORD_%d" (len $passwords) -}}
    {{- $passwords = append $passwords (dict "name" $variable "valueFrom" (dict "secretKeyRef" (dict "name" .secret "key" .key))) -}}
    {{- $_ := set $entry "passwordEnv" $variable -}}
  {{- end -}}
  {{- $_ := set $users $user $entry -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "keelson.metadata" (list . "-users") | nindent 2 }}
data:
  users.json: {{ dict "users" $users "roles" $auth.roles | toJson | quote }}
{{- if gt (int .Values.replicas) 0 }}
{{- $apply := list "auth" "apply" "/etc/keelson/config/users.json" }}
---
{{ include "keelson.hookJob" (dict "root" . "component" "users" "hooks" "post-install,post-upgrade,post-rollback" "args" $apply "timeout" "4m" "env" $passwords "configMap" $name) }}
{{- end }}
{{- end }}
