{{- define "swarm.selector" -}}
app.kubernetes.io/name: swarm
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "swarm.labels" -}}
{{ include "swarm.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "swarm.priorityClass" -}}
{{- with .Values.priorityClass }}
{{- .name | default (ternary (printf "swarm.%s.%s" $.Release.Namespace $.Release.Name) "" .create) }}
{{- end }}
{{- end }}

{{/* Empty if it is turned off. An upgrade with --reuse-values may lack the value. */}}
{{- define "swarm.hasNetworkPolicy" -}}
{{- if dig "enabled" true (.Values.networkPolicy | default dict) }}true{{ end }}
{{- end }}

{{/* One provider's GPUs, in the grammar of --claim-gpus. */}}
{{- define "swarm.gpus" -}}
{{- with .Values.gpus }}
{{- if .count }}
{{- $why := "set gpus.model and gpus.memory, like A100 and 80GB: a pool advertises its GPUs before it has any" }}
{{- /* Node labels have the size in the name, like NVIDIA-A100-SXM4-80GB. */}}
{{- $model := regexReplaceAll "(?i)[- ][0-9]+GB" (required $why .model | toString) "" }}
{{- $memory := required $why .memory | toString }}
{{- if not (regexMatch "^[A-Za-z][A-Za-z0-9 .-]*$" $model) }}
{{- fail "set gpus.model to the name of one model, like A100 or RTX4090" }}
{{- end }}
{{- if not (regexMatch "(?i)^[1-9][0-9]{0,2}(Gi?B?)?$" $memory) }}
{{- fail "set gpus.memory to the marketed size in whole GB, like 80GB" }}
{{- end }}
{{- $model }}:{{ regexFind "[0-9]+" $memory }}GB:{{ .count }}
{{- end }}
{{- end }}
{{- end }}

{{- define "swarm.podAnnotations" -}}
{{- /* A node reads its token only when it starts. */ -}}
{{ merge (dict "checksum/token" (sha256sum .Values.joinToken)) .Values.podAnnotations | toYaml }}
{{- end }}

{{- define "swarm.pod" -}}
{{- /* A Service named swarm-… would add SWARM_… variables, which a node refuses as unknown settings. */ -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
{{- end }}

{{- define "swarm.tokenVolume" -}}
- name: token
  secret:
    secretName: {{ .Values.existingSecret | default (printf "%s-token" .Release.Name) | quote }}
    items: [{ key: token, path: token }]
    defaultMode: 0400
{{- end }}

{{- define "swarm.restricted" -}}
{ allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
{{- end }}

{{/* What the containers of the pool and of providers share. Takes the root context and the container's own variables. */}}
{{- define "swarm.container" -}}
{{- $values := (first .).Values -}}
{{- $env := merge (last .) (dict
  "HOME" "/cache"
  "SWARM_DATA_DIR" "/cache/node"
  "SWARM_ENVIRONMENTS_DIR" "/cache/environments"
  "SWARM_JOIN_TOKEN_FILE" "/run/secrets/swarm/token"
  "SWARM_SANDBOX" $values.sandbox
  "SWARM_ALLOW" $values.allow
  "SWARM_LOCAL_NETWORKS" (join "," $values.podCidrs | default "$(POD_IP)/14")
  "SWARM_METRICS_PORT" (printf ":%d" (int $values.metrics.port))
) -}}
{{- range $name, $_ := $values.env }}
{{- if or (hasKey $env $name) (eq $name "SWARM_JOIN_TOKEN") }}
{{- fail (printf "remove env.%s: the chart sets it from its other values" $name) }}
{{- end }}
{{- end -}}
{{- /* The image's entrypoint is an init process, which reaps orphans and passes SIGTERM on. */ -}}
image: {{ required "set image to one that you have built from Swarm's Dockerfile" $values.image | quote }}
imagePullPolicy: {{ $values.imagePullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  - name: POD_IP
    valueFrom: { fieldRef: { fieldPath: status.podIP } }
  {{- range $name, $value := merge $env $values.env (dict "SWARM_MDNS" "false" "SWARM_MAP_PORTS" "false") }}
  - name: {{ quote $name }}
    {{- /* `quote` alone writes large numbers with an exponent. */}}
    value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }}
  {{- end }}
ports:
  - { name: p2p, containerPort: 4101 }
  - { name: metrics, containerPort: {{ $values.metrics.port }} }
startupProbe:
  httpGet: { path: /livez, port: metrics }
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 300
readinessProbe:
  httpGet: { path: /readyz, port: metrics }
  periodSeconds: 5
  timeoutSeconds: 5
{{- /* Patient, because the node shares its CPU limit with jobs, and a restart ends them. */}}
livenessProbe:
  httpGet: { path: /livez, port: metrics }
  periodSeconds: 30
  timeoutSeconds: 20
  failureThreshold: 6
{{- end }}
