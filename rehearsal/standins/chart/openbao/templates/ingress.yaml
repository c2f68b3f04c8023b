{{/* In ha mode every path leads to the Service -active, whether or not that is rendered or has an endpoint. */}}
{{- $ingress := .Values.server.ingress }}
{{- $service := .Values.server.service }}
{{- $mode := include "openbao.mode" . }}
{{- if and $ingress.enabled (ne $mode "external") (eq (toString $service.enabled) "true") }}
{{- $suffix := ternary "-active" "" (and (eq $mode "ha") (eq (toString $ingress.activeService) "true")) }}
{{- $backend := dict "service" (dict "name" (print (include "openbao.fullname" .) $suffix) "port" (dict "number" $service.port)) }}
{{- $rules := list }}
{{- range $ingress.hosts }}
{{- $paths := $ingress.extraPaths | default list }}
{{- range .paths | default (list "/") }}
{{- $paths = append $paths (dict "path" . "pathType" $ingress.pathType "backend" $backend) }}
{{- end }}
{{- $rules = append $rules (dict "host" .host "http" (dict "paths" $paths)) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "openbao.fullname" . }}
  namespace: {{ include "openbao.namespace" . }}
  labels:
    {{- merge dict $ingress.labels (include "openbao.labels" . | fromYaml) | toYaml | nindent 4 }}
  {{- include "openbao.annotations" (list . $ingress.annotations) | indent 2 }}
spec:
  rules: {{ toJson $rules }}
  {{- range list "ingressClassName" "tls" }}
  {{- if index $ingress . }}
  {{ . }}: {{ index $ingress . | toJson }}
  {{- end }}
  {{- end }}
{{- end }}
