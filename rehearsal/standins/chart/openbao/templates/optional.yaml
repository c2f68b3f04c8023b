{{/* The optional objects, besides the Ingress and the UI's Service, that depend on the mode. */}}
{{- $name := include "openbao.fullname" . }}
{{- $namespace := include "openbao.namespace" . }}
{{- $scheme := include "openbao.scheme" . }}
{{- $server := .Values.server }}
{{- $port := $server.service.port }}
{{- $isHa := eq (include "openbao.mode" .) "ha" }}
{{- $leader := ternary (print $name "-active") $name $isHa }}
{{- $gateway := "gateway.networking.k8s.io" }}
{{- $objects := list }}

{{- range $key, $type := dict "httpRoute" (list "v1" "HTTPRoute") "tlsRoute" (list "v1alpha3" "TLSRoute") }}
{{- with index $server.gateway $key }}
{{- if .enabled }}
{{- $rule := dict "backendRefs" (list (dict "name" (ternary $leader $name .activeService) "port" $port)) }}
{{- $spec := dict "hostnames" .hosts "parentRefs" .parentRefs "rules" (list $rule) }}
{{- $objects = append $objects (dict "apiVersion" (print $gateway "/" (first $type)) "kind" (last $type) "spec" $spec) }}
{{- end }}
{{- end }}
{{- end }}

{{- with $server.gateway.tlsPolicy }}
{{- if and .enabled (eq $scheme "https") }}
{{- $target := dict "group" "" "kind" "Service" "name" (ternary $leader $name .activeService) "sectionName" $scheme }}
{{- $spec := dict "targetRefs" (list $target) "validation" (dict "hostname" $name) }}
{{- $objects = append $objects (dict "apiVersion" (print $gateway "/v1") "kind" "BackendTLSPolicy" "spec" $spec) }}
{{- end }}
{{- end }}

{{- with $server.route }}
{{- if and .enabled $.Values.global.openshift }}
{{- $spec := dict "host" .host "to" (dict "kind" "Service" "name" (ternary $leader $name .activeService)) }}
{{- $objects = append $objects (dict "apiVersion" "route.openshift.io/v1" "kind" "Route" "spec" $spec) }}
{{- end }}
{{- end }}

{{- if .Values.serverTelemetry.serviceMonitor.enabled }}
{{- $labels := omit (include "openbao.selector" . | fromYaml) "component" }}
{{- $labels = set $labels (ternary "openbao-active" "openbao-internal" $isHa) "true" }}
{{- $spec := dict "selector" (dict "matchLabels" $labels) "endpoints" (list (dict "port" $scheme "path" "/v1/sys/metrics")) }}
{{- $objects = append $objects (dict "apiVersion" "monitoring.coreos.com/v1" "kind" "ServiceMonitor" "spec" $spec) }}
{{- end }}

{{- if .Values.snapshotAgent.enabled }}
{{- $address := printf "%s://%s.%s.svc:%v" $scheme (ternary $leader $name $server.service.active.enabled) $namespace $port }}
{{- $objects = append $objects (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" (dict "name" (print $name "-snapshot")) "data" (dict "BAO_ADDR" $address)) }}
{{- end }}

{{- range $objects }}
---
{{ merge . (dict "metadata" (dict "name" $name "namespace" $namespace "labels" (include "openbao.labels" $ | fromYaml))) | toYaml }}
{{- end }}
