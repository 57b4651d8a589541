# `make manifests` writes this file from the Helm chart. See docs/containers.md.
# It gives the volume to the group 65534, which OpenShift refuses. There, apply openshift/cluster.yaml.
# Set `image` to your registry's copy, and create the secret first:
#
#   kubectl create secret generic tollgate --from-literal=OPENAI_API_KEY=... \
#     --from-literal=TOLLGATE_MASTER_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_APP_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_METRICS_TOKEN=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_RING_KEY=$(openssl rand -base64 32) \
#     --from-literal=TOLLGATE_KEK=$(openssl rand -hex 32)
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tollgate
  labels:
    app: tollgate
    app.kubernetes.io/name: tollgate
    app.kubernetes.io/instance: "tollgate"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: tollgate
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
    cluster:
      enabled: true
      home: tollgate-0
      join:
      - tollgate-0.tollgate-nodes.${NAMESPACE}.svc:7946
      - tollgate-1.tollgate-nodes.${NAMESPACE}.svc:7946
      - tollgate-2.tollgate-nodes.${NAMESPACE}.svc:7946
      keys:
      - '${TOLLGATE_RING_KEY}'
      max_nodes: 8
      shared_config: false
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
    - { name: cluster, port: 7946, protocol: TCP }
    - { name: gossip, port: 7946, protocol: UDP }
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
  replicas: 3
  minReadySeconds: 10
  podManagementPolicy: Parallel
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
        checksum/config: c3b19d14cd75de83979ece0aad6453204cb0945ef4ee34cff2c9bdce42fe5686
        checksum/secrets: f430e673d93ac3f880c8b552c72b8d1e23c514e35f65d778f856f6f67f1263b8
    spec:
      # This must exceed drain_announce_ms and drain_timeout_ms together.
      terminationGracePeriodSeconds: 620
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: tollgate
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
# Checksum of the chart and this file: 9564d2f8bd2b0628
