{{- $ui := .Values.ui }}
{{- $asked := or (eq (toString $ui.enabled) "true") (and (eq (toString $ui.enabled) "-") (eq (toString .Values.global.enabled) "true")) }}
{{- if and $asked (ne (include "openbao.mode" .) "external") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "openbao.fullname" . }}-ui
  namespace: {{ include "openbao.namespace" . }}
  labels:
    helm.sh/chart: {{ include "openbao.chartLabel" . }}
    app.kubernetes.io/name: {{ include "openbao.name" . }}-ui
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
    {{- with $ui.extraLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- include "openbao.annotations" (list . $ui.annotations) | indent 2 }}
spec:
  type: {{ $ui.serviceType }}
  {{- if and $ui.externalTrafficPolicy (has $ui.serviceType (list "LoadBalancer" "NodePort")) }}
  externalTrafficPolicy: {{ $ui.externalTrafficPolicy }}
  {{- end }}
  {{- range list "loadBalancerIP" "loadBalancerSourceRanges" }}
  {{- if and (eq $ui.serviceType "LoadBalancer") (index $ui .) }}
  {{ . }}: {{ index $ui . | toJson }}
  {{- end }}
  {{- end }}
  {{- with $ui.serviceIPFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with $ui.serviceIPFamilies }}
  ipFamilies: {{ toJson . }}
  {{- end }}
  {{- with $ui.trafficDistribution }}
  trafficDistribution: {{ . }}
  {{- end }}
  publishNotReadyAddresses: {{ $ui.publishNotReadyAddresses }}
  ports:
    - name: {{ include "openbao.scheme" . }}
      port: {{ $ui.externalPort }}
      targetPort: {{ $ui.targetPort }}
      {{- with $ui.serviceNodePort }}
      nodePort: {{ . }}
      {{- end }}
  selector:
    {{- include "openbao.selector" . | nindent 4 }}
    {{- if and $ui.activeOpenbaoPodOnly (eq (include "openbao.mode" .) "ha") }}
    openbao-active: "true"
    {{- end }}
{{- end }}
