{{- /*
A pool has one StatefulSet for each slot, and scales it between 0 and 1. So it can stop any one provider, and needs no right
to create pods, with which it could read every Secret of the namespace.
*/}}
{{- $isPool := .Values.pool.enabled }}
{{- $isFull := eq .Values.sandbox "full" }}
{{- range $slot := until (ternary (int .Values.providers) 1 $isPool) }}
{{- with $ }}
{{- $name := .Release.Name }}
{{- $replicas := .Values.providers }}
{{- $size := dict "cpu" .Values.cpus "memory" (printf "%dGi" (int .Values.memoryGib)) }}
{{- $env := dict
  "SWARM_NAME" "$(POD_NAME)"
  "SWARM_GPU_COUNT" (toString .Values.gpus.count)
  "SWARM_SHUTDOWN_TIMEOUT" (printf "%ds" (int .Values.terminationGracePeriodSeconds))
}}
{{- if not .Values.gpus.count }}
  {{- $_ := set $env "NVIDIA_VISIBLE_DEVICES" "void" }}
{{- else }}
  {{- $_ := set $size .Values.gpus.resource .Values.gpus.count }}
  {{- if .Values.gpus.claimed }}
    {{- $_ := mergeOverwrite $env (dict "SWARM_CLAIM_GPUS" (include "swarm.gpus" .) "SWARM_GPU_COUNT" "0") }}
  {{- end }}
{{- end }}
{{- if $isFull }}
  {{- $_ := set $env "CGROUP_DELEGATED_TO_SWARM" "container" }}
{{- else }}
  {{- /* Jobs live there. On the same volume, their packages are hard-linked instead of copied. */}}
  {{- $_ := set $env "TMPDIR" "/cache" }}
{{- end }}
{{- if $isPool }}
  {{- $name = printf "%s-%d" .Release.Name $slot }}
  {{- /* An upgrade keeps what the pool has set. */}}
  {{- $replicas = lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
  {{- $_ := set $env "SWARM_POOL_SLOT" (toString $slot) }}
  {{- $_ := set $env "SWARM_POOL_NODE" (printf "/dns4/%s-pool.%s.svc/tcp/4101" .Release.Name .Release.Namespace) }}
{{- end }}
{{- $selector := merge (dict "app.kubernetes.io/component" "provider" "swarm/set" $name) (include "swarm.selector" . | fromYaml) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "swarm.labels" . | nindent 4 }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ quote .Release.Name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- include "swarm.podAnnotations" . | nindent 8 }}
    spec:
      {{- include "swarm.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
      {{- with include "swarm.priorityClass" . }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.runtimeClassName }}
      runtimeClassName: {{ quote . }}
      {{- end }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      affinity: {{ toJson .Values.affinity }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {{ ternary (dict "runAsUser" 0) .Values.podSecurityContext $isFull | toJson }}
      containers:
        - name: swarm
          {{- include "swarm.container" (list . $env) | nindent 10 }}
          securityContext: {{ ternary "{ privileged: true }" (include "swarm.restricted" .) $isFull }}
          resources: {{ mergeOverwrite (dict "requests" (deepCopy $size) "limits" $size) .Values.resources | toJson }}
          volumeMounts:
            - { name: token, mountPath: /run/secrets/swarm, readOnly: true }
            - { name: cache, mountPath: /cache }
            - { name: shm, mountPath: /dev/shm }
      volumes:
        {{- include "swarm.tokenVolume" . | nindent 8 }}
        - { name: shm, emptyDir: { medium: Memory } }
  {{- if not .Values.cache.persistent }}
        - { name: cache, emptyDir: {} }
  {{- else }}
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete, whenScaled: Retain }
  volumeClaimTemplates:
    - metadata: { name: cache }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ quote .Values.cache.size }} } }
        {{- with .Values.cache.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
{{- end }}
{{- end }}
