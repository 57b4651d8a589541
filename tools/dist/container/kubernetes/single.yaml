# `make manifests` writes this file from the Helm chart. See docs/containers.md.
# It gives the volume to the group 65534, which OpenShift refuses. There, apply openshift/single.yaml.
# Set `image` to your registry's copy, and create the secret first:
#
#   kubectl create secret generic tollgate --from-literal=OPENAI_API_KEY=... \
#     --from-literal=TOLLGATE_MASTER_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_APP_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_METRICS_TOKEN=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_RING_KEY=$(openssl rand -base64 32) \
#     --from-literal=TOLLGATE_KEK=$(openssl rand -hex 32)
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: tollgate
  labels:
    app: tollgate
    app.kubernetes.io/name: tollgate
    app.kubernetes.io/instance: "tollgate"
data:
  tollgate.yaml: |
    admin:
      address: 0.0.0.0:9090
      master_key: '${TOLLGATE_MASTER_KEY}'
    data_dir: /data/tollgate-data
    drain_announce_ms: 5000
    keys:
    - name: app
      secret: '${TOLLGATE_APP_KEY}'
    listen:
    - address: 0.0.0.0:8080
    models:
    - id: openai/*
      provider: openai
    providers:
    - base_url: '${OPENAI_BASE_URL:-https://api.openai.com/v1}'
      credentials:
      - api_key: '${OPENAI_API_KEY}'
      name: openai
    telemetry:
      metrics_on: admin
      metrics_token: '${TOLLGATE_METRICS_TOKEN:-}'
---
apiVersion: v1
kind: Service
metadata:
  name: tollgate
  labels:
    app: tollgate
    app.kubernetes.io/name: tollgate
    app.kubernetes.io/instance: "tollgate"
spec:
  type: ClusterIP
  selector:
    app: tollgate
  ports: [{ name: http, port: 8080, targetPort: 8080 }]
---
apiVersion: v1
kind: Service
metadata:
  name: tollgate-nodes
  labels:
    app: tollgate
    app.kubernetes.io/name: tollgate
    app.kubernetes.io/instance: "tollgate"
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # A cluster's new node is not ready until it has found the others.
  selector:
    app: tollgate
  ports:
    - { name: admin, port: 9090 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tollgate
  labels:
    app: tollgate
    app.kubernetes.io/name: tollgate
    app.kubernetes.io/instance: "tollgate"
spec:
  serviceName: tollgate-nodes
  replicas: 1  # More would each count their own budgets, unless they are a cluster.
  podManagementPolicy: OrderedReady
  selector:
    matchLabels:
      app: tollgate
  template:
    metadata:
      labels:
        app: tollgate
        app.kubernetes.io/instance: tollgate
        app.kubernetes.io/name: tollgate
      annotations:
        checksum/config: b630078035c4aa3fb2ad667f97cd36d3c958d3adb720ff7da7f8720bcd7aa961
        checksum/secrets: f430e673d93ac3f880c8b552c72b8d1e23c514e35f65d778f856f6f67f1263b8
    spec:
      # This must exceed drain_announce_ms and drain_timeout_ms together.
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: tollgate
          image: localhost/tollgate:0.8.0
          imagePullPolicy: IfNotPresent
          envFrom:
            - secretRef: { name: "tollgate" }
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: admin, containerPort: 9090 }
          # The admin port has connections of its own, so a pod that is full of clients is not restarted.
          startupProbe: { httpGet: { path: /healthz, port: admin, scheme: HTTP }, periodSeconds: 2, failureThreshold: 150 }
          livenessProbe: { httpGet: { path: /healthz, port: admin, scheme: HTTP }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: http, scheme: HTTP }, periodSeconds: 2, failureThreshold: 2 }
          resources:
            limits:
              cpu: "2"
              memory: 1Gi
            requests:
              cpu: "1"
              memory: 1Gi
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/tollgate, readOnly: true }
      volumes:
        - { name: config, configMap: { name: tollgate } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
# Checksum of the chart and this file: 6f878c2cd0aa3d61
