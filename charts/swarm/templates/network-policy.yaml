{{- if include "swarm.hasNetworkPolicy" . }}
{{- $policy := .Values.networkPolicy | default dict }}
{{- /* Private, shared and link-local ranges, which have most clouds' metadata; then Azure's host agent and GKE's Services. */}}
{{- $ipv4 := list "10.0.0.0/8" "172.16.0.0/12" "192.168.0.0/16" "100.64.0.0/10" "169.254.0.0/16" "192.0.0.0/24" "198.18.0.0/15" "240.0.0.0/4" "168.63.129.16/32" "34.118.224.0/20" }}
{{- range concat .Values.podCidrs ($policy.blockedCidrs | default list) }}
{{- if not (contains ":" .) }}{{ $ipv4 = append $ipv4 . }}{{ end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-providers
  labels: {{- include "swarm.labels" . | nindent 4 }}
spec:
  {{- /* The pool runs no jobs, and needs the API server. */}}
  podSelector:
    matchLabels:
      {{- include "swarm.selector" . | nindent 6 }}
      app.kubernetes.io/component: provider
  policyTypes: [Egress]
  egress:
    {{- /* A job can span several releases. */}}
    - to:
        - podSelector: { matchLabels: { app.kubernetes.io/name: swarm } }
    {{- /* The resolver is a pod, a cache on the node or the metadata server, depending on the cluster. */}}
    - ports: [{ port: 53, protocol: UDP }, { port: 53, protocol: TCP }]
    {{- /* The owner's node and other members are often in a LAN or VPN. These are the defaults of --listen and --mesh-ports. */}}
    - ports:
        {{- range list "TCP" "UDP" }}
        - { port: 4101, protocol: {{ . }} }
        - { port: 51820, endPort: 51899, protocol: {{ . }} }
        {{- end }}
    {{- /* No IPv6, where a cluster's own addresses are public ones. */}}
    - to:
        - ipBlock: { cidr: 0.0.0.0/0, except: {{ uniq $ipv4 | toJson }} }
    {{- range $policy.extraEgress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
