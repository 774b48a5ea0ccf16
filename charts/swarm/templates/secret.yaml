{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-token
  labels: {{- include "swarm.labels" . | nindent 4 }}
data:
  token: {{ required "set joinToken to the output of `swarm token create`, or set existingSecret" .Values.joinToken | b64enc | quote }}
{{- end }}
