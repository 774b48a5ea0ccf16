{{- if .Values.pool.enabled }}
{{- $name := printf "%s-pool" .Release.Name }}
{{- $slots := until (int .Values.providers) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    verbs: [get, patch]
    resourceNames:
      {{- range $slots }}
      - {{ $.Release.Name }}-{{ . }}
      {{- end }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    resourceNames:
      {{- range $slots }}
      - {{ $.Release.Name }}-{{ . }}-0
      {{- end }}
  {{- if .Values.pool.readEvents }}
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }} }
{{- end }}
