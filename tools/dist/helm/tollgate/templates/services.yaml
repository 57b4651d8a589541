apiVersion: v1
kind: Service
metadata:
  name: {{ include "tollgate.name" . }}
  labels: {{- include "tollgate.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "tollgate.selector" . | nindent 4 }}
  ports: [{ name: http, port: {{ .Values.service.port }}, targetPort: 8080 }]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tollgate.name" . }}-nodes
  labels: {{- include "tollgate.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # A cluster's new node is not ready until it has found the others.
  selector: {{- include "tollgate.selector" . | nindent 4 }}
  ports:
    - { name: admin, port: 9090 }
    {{- if .Values.cluster.enabled }}
    - { name: cluster, port: 7946, protocol: TCP }
    - { name: gossip, port: 7946, protocol: UDP }
    {{- end }}
