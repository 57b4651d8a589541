{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tollgate.name" . }}
  labels: {{- include "tollgate.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "tollgate.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  {{- /* A rule without peers would admit everybody, so an empty list gets no rule. */}}
  ingress:
    {{- with .Values.networkPolicy.clients }}
    - ports: [{ port: 8080 }]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.admins }}
    - ports: [{ port: 9090 }]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- if .Values.cluster.enabled }}
    - ports: [{ port: 7946, protocol: TCP }, { port: 7946, protocol: UDP }]
      from:
        - podSelector:
            matchLabels: {{- include "tollgate.selector" . | nindent 14 }}
    {{- end }}
{{- end }}
