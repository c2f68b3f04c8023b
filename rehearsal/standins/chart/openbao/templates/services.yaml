{{/* The four server Services differ in name, labels and selector only: one loop, in the order of this list. */}}
{{- $service := .Values.server.service }}
{{- $scheme := include "openbao.scheme" . }}
{{- $ha := eq (include "openbao.mode" .) "ha" }}
{{- $wanted := list }}
{{- if and (ne (include "openbao.mode" .) "external") (eq (toString $service.enabled) "true") }}
{{- $wanted = append $wanted (dict "suffix" "" "nodePort" "nodePort" "extra" $service.extraLabels "notes" dict "traffic" $service.trafficDistribution) }}
{{- $wanted = append $wanted (dict "suffix" "-internal" "labels" (dict "openbao-internal" "true") "notes" $service.headless.annotations "traffic" $service.headless.trafficDistribution) }}
{{- if and $ha (eq (toString $service.active.enabled) "true") }}
{{- $wanted = append $wanted (dict "suffix" "-active" "nodePort" "activeNodePort" "labels" (dict "openbao-active" "true") "active" "true" "extra" $service.active.extraLabels "notes" $service.active.annotations "traffic" $service.active.trafficDistribution) }}
{{- end }}
{{- if and $ha (eq (toString $service.standby.enabled) "true") }}
{{- $wanted = append $wanted (dict "suffix" "-standby" "nodePort" "standbyNodePort" "active" "false" "extra" $service.standby.extraLabels "notes" $service.standby.annotations "traffic" $service.standby.trafficDistribution) }}
{{- end }}
{{- end }}
{{- range $wanted }}
{{- $headless := eq .suffix "-internal" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "openbao.fullname" $ }}{{ .suffix }}
  namespace: {{ include "openbao.namespace" $ }}
  labels:
    {{- include "openbao.labels" $ | nindent 4 }}
    {{- range list .labels .extra }}
    {{- with . }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- end }}
  {{- include "openbao.annotations" (list $ .notes $service.annotations) | indent 2 }}
spec:
  {{- if $headless }}
  clusterIP: None
  {{- else }}
  {{- with $service.clusterIP }}
  clusterIP: {{ . }}
  {{- end }}
  {{- with $service.type }}
  type: {{ . }}
  {{- end }}
  {{- if and $service.externalTrafficPolicy (has $service.type (list "LoadBalancer" "NodePort")) }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- end }}
  {{- with $service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with $service.ipFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
  {{- with .traffic }}
  trafficDistribution: {{ . }}
  {{- end }}
  publishNotReadyAddresses: {{ or $headless $service.publishNotReadyAddresses }}
  ports:
    - name: {{ $scheme }}
      port: {{ $service.port }}
      targetPort: {{ $service.targetPort }}
      appProtocol: {{ upper $scheme }}
      {{- if and (not $headless) (eq (toString $service.type) "NodePort") }}
      {{- with index $service .nodePort }}
      nodePort: {{ . }}
      {{- end }}
      {{- end }}
    - name: https-internal
      port: 8201
      targetPort: 8201
    {{- if not $headless }}
    {{- with $service.extraPorts }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- end }}
  selector:
    app.kubernetes.io/name: {{ include "openbao.name" $ }}
    {{- if or $headless (eq (toString $service.instanceSelector.enabled) "true") }}
    app.kubernetes.io/instance: {{ $.Release.Name }}
    {{- end }}
    component: server
    {{- with .active }}
    openbao-active: {{ quote . }}
    {{- end }}
{{- end }}
