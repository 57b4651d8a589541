# A cluster of three gateways. See docs/containers.md. Set `image` to your registry's copy, and create the secret first:
#
#   kubectl create secret generic tollgate --from-literal=OPENAI_API_KEY=... \
#     --from-literal=TOLLGATE_MASTER_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_APP_KEY=$(openssl rand -hex 32) \
#     --from-literal=TOLLGATE_RING_KEY=$(openssl rand -base64 32) \
#     --from-literal=TOLLGATE_KEK=$(openssl rand -hex 32)
apiVersion: v1
kind: ConfigMap
metadata: { name: tollgate }
data:
  tollgate.yaml: |
    listen: [{ address: "0.0.0.0:8080" }]
    admin: { master_key: "${TOLLGATE_MASTER_KEY}", address: "0.0.0.0:9090" }
    telemetry: { metrics_on: admin }
    data_dir: /data/tollgate-data
    # Together these two must stay below terminationGracePeriodSeconds.
    drain_announce_ms: 5000
    drain_timeout_ms: 100000
    keys: [{ name: app, secret: "${TOLLGATE_APP_KEY}" }]
    providers:
      - name: openai
        base_url: "${OPENAI_BASE_URL:-https://api.openai.com/v1}"
        credentials: [{ api_key: "${OPENAI_API_KEY}" }]
    models: [{ id: "openai/*", provider: openai }]
    cluster:
      enabled: true
      join:
        - tollgate-0.tollgate-nodes.${NAMESPACE}.svc:7946
        - tollgate-1.tollgate-nodes.${NAMESPACE}.svc:7946
        - tollgate-2.tollgate-nodes.${NAMESPACE}.svc:7946
      keys: ["${TOLLGATE_RING_KEY}"]
      home: tollgate-0  # A node's name is its pod's.
      max_nodes: 4
---
apiVersion: v1
kind: Service
metadata: { name: tollgate }
spec:
  selector: { app: tollgate }
  ports: [{ name: http, port: 8080 }]
---
apiVersion: v1
kind: Service
metadata: { name: tollgate-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # A new node is not ready until it has found the others.
  selector: { app: tollgate }
  ports:
    - { name: admin, port: 9090 }
    - { name: cluster, port: 7946 }
    - { name: gossip, port: 7946, protocol: UDP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: tollgate }
spec:
  serviceName: tollgate-nodes
  replicas: 3
  podManagementPolicy: Parallel  # A workspace gets its first owner only when all nodes in `join` are up.
  minReadySeconds: 10
  selector:
    matchLabels: { app: tollgate }
  template:
    metadata:
      labels: { app: tollgate }
    spec:
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        # For io_uring: { type: Localhost, localhostProfile: tollgate-seccomp.json }
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: tollgate }
      containers:
        - name: tollgate
          image: localhost/tollgate:0.2.0
          envFrom: [{ secretRef: { name: tollgate } }]
          env: [{ name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }]
          ports:
            - { name: http, containerPort: 8080 }
            - { name: admin, containerPort: 9090 }
          startupProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, failureThreshold: 150 }
          livenessProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 10, timeoutSeconds: 5 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 2, failureThreshold: 2 }
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { cpu: "2", memory: 1Gi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/tollgate, readOnly: true }
      volumes: [{ name: config, configMap: { name: tollgate } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: tollgate }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: tollgate }
