{{- if .Values.pool.enabled }}
{{- $name := printf "%s-pool" .Release.Name }}
{{- $selector := merge (dict "app.kubernetes.io/component" "pool") (include "swarm.selector" . | fromYaml) }}
{{- $file := dict
  "max" .Values.providers
  "gpus" (include "swarm.gpus" .)
  "claimed" .Values.gpus.claimed
  "cpus" .Values.cpus
  "memoryMib" (mul .Values.memoryGib 1024)
  "kubernetes" (dict "namespace" .Release.Namespace "name" .Release.Name "slots" .Values.providers)
}}
{{- range $key, $value := pick .Values.pool "idle" "startTimeout" }}
{{- if $value }}{{ $_ := set $file $key $value }}{{ end }}
{{- end }}
{{- $env := dict "SWARM_NAME" .Release.Name "SWARM_POOL" "/etc/swarm/pool.json" "NVIDIA_VISIBLE_DEVICES" "void" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
data:
  pool.json: {{ toJson $file | quote }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - { name: p2p, port: 4101 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
spec:
  replicas: 1
  {{- /* Two pool nodes would stop each other's providers. */}}
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/pool: {{ toJson $file | sha256sum | quote }}
        {{- include "swarm.podAnnotations" . | nindent 8 }}
    spec:
      {{- include "swarm.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      nodeSelector: {{ toJson .Values.pool.nodeSelector }}
      tolerations: {{ toJson .Values.pool.tolerations }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      containers:
        - name: swarm
          {{- include "swarm.container" (list . $env) | nindent 10 }}
          securityContext: {{ include "swarm.restricted" . }}
          resources: {{ toJson .Values.pool.resources }}
          volumeMounts:
            - { name: token, mountPath: /run/secrets/swarm, readOnly: true }
            - { name: cache, mountPath: /cache }
            - { name: pool, mountPath: /etc/swarm, readOnly: true }
      volumes:
        {{- include "swarm.tokenVolume" . | nindent 8 }}
        - { name: pool, configMap: { name: {{ $name }} } }
{{- if not .Values.pool.persistent }}
        - { name: cache, emptyDir: {} }
{{- else }}
        - { name: cache, persistentVolumeClaim: { claimName: {{ $name }} } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 10Gi } }
  {{- with .Values.cache.storageClassName }}
  storageClassName: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}
