{{- /* Rejects an install or upgrade that would fail halfway or orphan data. This file renders no objects. */ -}}
{{- $name := include "keelson.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $replicas := int .Values.replicas -}}
{{- $kubectl := printf "kubectl -n %s" $namespace -}}

{{- if and (hasKey .Values "enabled") (not .Values.enabled) -}}
  {{- fail (printf "enabled=false needs `condition: %s.enabled` in the parent chart's dependency" .Chart.Name) -}}
{{- end -}}

{{- /* Helm would change the Services, and only then fail at the StatefulSet's immutable fields. */ -}}
{{- with lookup "apps/v1" "StatefulSet" $namespace $name -}}
  {{- $selector := .spec.selector.matchLabels -}}
  {{- if not (deepEqual $selector (include "keelson.memberLabels" $ | fromYaml)) -}}
    {{- fail (printf "the StatefulSet %s has a different pod selector, %s, which is immutable. Keep its nameOverride, or choose another name with fullnameOverride" $name (toJson $selector)) -}}
  {{- end -}}
  {{- $claim := (first .spec.volumeClaimTemplates).spec -}}
  {{- $size := $claim.resources.requests.storage -}}
  {{- $growth := subf (include "keelson.bytes" $.Values.storage.size) (include "keelson.bytes" $size) -}}
  {{- $release := printf "%s delete statefulset %s --cascade=orphan" $kubectl $name -}}
  {{- if lt $growth 0.0 -}}
    {{- fail (printf "storage.size is below the %s of the StatefulSet %s, and a claim can't shrink. To give only new claims this size, run `%s`, and repeat the upgrade" $size $name $release) -}}
  {{- else if gt $growth 0.0 -}}
    {{- $patch := dict "spec" (dict "resources" (dict "requests" (dict "storage" $.Values.storage.size))) | toJson -}}
    {{- $grow := "" -}}
    {{- with include "keelson.memberClaims" (list $ $name) }}{{ $grow = printf "%s patch pvc %s --patch '%s' && " $kubectl . $patch }}{{ end -}}
    {{- fail (printf "Helm can't grow the claims of a StatefulSet. Run `%s%s`, and repeat the upgrade. The members keep running" $grow $release) -}}
  {{- else if ne (toJson $claim.storageClassName) (include "keelson.memberClaimSpec" $ | fromYaml | dig "storageClassName" nil | toJson) -}}
    {{- fail (printf "a claim can't change its class. To give only new claims this class, run `%s`, and repeat the upgrade" $release) -}}
  {{- end -}}
{{- end -}}

{{- /*
Check for an install over existing PVCs. If all starting pods had empty volumes, they would bootstrap a new cluster, and
scaling up later would revive the old cluster.
*/ -}}
{{- $size := lookup "v1" "ConfigMap" $namespace $name | dig "data" "size" "0" | int -}}
{{- if and (eq $size 0) (gt $replicas 0) -}}
  {{- $claims := include "keelson.memberClaims" (list . $name) -}}
  {{- $numbers := list -}}
  {{- range splitList " " $claims | compact }}{{ $numbers = append $numbers (splitList "-" . | last | int) }}{{ end -}}
  {{- $lowest := first $numbers -}}
  {{- $highest := 0 -}}
  {{- range $numbers }}{{ $lowest = min $lowest . }}{{ $highest = max $highest . }}{{ end -}}
  {{- if and $numbers (ge $lowest $replicas) -}}
    {{- fail (printf "replicas=%d would bootstrap an empty cluster, although PVCs of an earlier cluster exist. To continue with that data, set replicas=%d. To discard it, run `%s delete pvc %s`" $replicas (add1 $highest) $kubectl $claims) -}}
  {{- end -}}

  {{- /*
  Chart 0.2.0 ignored the alias in PVC names. Once their release is gone, such PVCs could belong either to this alias or
  to a dependency without an alias, so the user must decide.
  */ -}}
  {{- $former := include "keelson.nameFor" (list . "keelson") -}}
  {{- if and (not $claims) (ne $former $name) (not .Values.nameOverride) (not (lookup "v1" "ConfigMap" $namespace $former)) -}}
    {{- with include "keelson.memberClaims" (list . $former) -}}
      {{- fail (printf "the claims %s may have the data of %s. To continue with them, set nameOverride=keelson. For an empty cluster, set nameOverride=%s" . $.Chart.Name (include "keelson.app" $)) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
