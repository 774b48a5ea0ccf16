{{- if .Values.priorityClass.create }}
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ include "swarm.priorityClass" . | quote }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
description: Swarm's providers give way to the cluster's own pods.
value: {{ int .Values.priorityClass.value }}
preemptionPolicy: Never
{{- end }}
