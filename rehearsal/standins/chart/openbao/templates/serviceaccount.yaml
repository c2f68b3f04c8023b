{{- $server := .Values.server }}
{{- $on := or (eq (toString $server.enabled) "true") (eq (toString .Values.global.enabled) "true") }}
{{- if and $on $server.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "openbao.serviceAccount" . }}
  namespace: {{ include "openbao.namespace" . }}
  labels:
    {{- include "openbao.labels" . | nindent 4 }}
    {{- with $server.serviceAccount.extraLabels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- include "openbao.annotations" (list . $server.serviceAccount.annotations) | indent 2 }}
{{- end }}
{{- if and $on $server.authDelegator.enabled (or $server.serviceAccount.create $server.serviceAccount.name) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "openbao.namespace" . }}-{{ include "openbao.fullname" . }}-server-binding
  labels:
    {{- include "openbao.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: system:auth-delegator
subjects:
  - kind: ServiceAccount
    name: {{ include "openbao.serviceAccount" . }}
    namespace: {{ include "openbao.namespace" . }}
{{- end }}
