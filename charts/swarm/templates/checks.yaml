{{- if not (regexMatch "^[a-z][a-z0-9-]{0,25}$" .Release.Name) }}
{{- fail "choose a release name of at most 26 letters, digits and dashes that starts with a letter: nodes are named after it" }}
{{- end }}
{{- if and (ne .Values.sandbox "full") (regexMatch "(^|,) *(everyone|\\*) *(,|$)" .Values.allow) }}
{{- fail "allow=everyone needs sandbox=full: the process sandbox serves only you and your friends" }}
{{- end }}
{{- if and .Values.joinToken .Values.existingSecret }}
{{- fail "set only one of joinToken and existingSecret" }}
{{- end }}
{{- if and .Values.joinToken (not (hasPrefix "swarm-token-" (trim .Values.joinToken))) }}
{{- fail "joinToken must be the line that `swarm token create` prints, which starts with swarm-token-" }}
{{- end }}
{{- /* The pool advertises the size, and a provider checks its GPUs against it. */}}
{{- range $resource, $value := dict "cpu" "cpus" "memory" "memoryGib" .Values.gpus.resource "gpus.count" }}
{{- range $kind, $amounts := $.Values.resources }}
{{- if and (hasKey $amounts $resource) (or (eq $kind "limits") (eq $value "gpus.count")) }}
{{- fail (printf "set %s instead of resources.%s.%s" $value $kind $resource) }}
{{- end }}
{{- end }}
{{- end }}
{{- if eq (int .Values.metrics.port) 4101 }}
{{- fail "choose another metrics.port: nodes connect to each other on 4101" }}
{{- end }}
