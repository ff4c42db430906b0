# An ensemble of three. docs/operations/Kubernetes.md explains how to start and scale it,
# and docs/operations/Recovery.md what to do after lost volumes.

# Gives each pod a name, such as conclave-0.conclave. The name conclave gives clients the address of every pod.
apiVersion: v1
kind: Service
metadata:
  name: conclave
  labels:
    app.kubernetes.io/name: conclave
spec:
  clusterIP: None
  # Servers must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: conclave
  ports:
    - {name: client, port: 2181}
    - {name: quorum, port: 2888}
    - {name: election, port: 3888}
    - {name: metrics, port: 7000}
---
# One virtual address for the pods that are ready, for clients that resolve names only once, such as go-zookeeper.
apiVersion: v1
kind: Service
metadata:
  name: conclave-client
  labels:
    app.kubernetes.io/name: conclave
spec:
  selector:
    app.kubernetes.io/name: conclave
  ports:
    - {name: client, port: 2181}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: conclave
spec:
  maxUnavailable: 1
  # Without this policy, an ensemble that has no ready pod would block every node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: conclave
spec:
  serviceName: conclave
  # Change the number here. The next kubectl apply would undo a kubectl scale, and could delete voters.
  replicas: 3
  # OrderedReady needs another readiness probe: see ../OrderedReady.
  podManagementPolicy: Parallel
  # A rollout waits until DNS caches have dropped a pod's old address, because the pod cannot lead before then.
  minReadySeconds: 30
  selector:
    matchLabels:
      app.kubernetes.io/name: conclave
  template:
    metadata:
      labels:
        app.kubernetes.io/name: conclave
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          # The rule is only preferred, so that the ensemble also starts on one node. Require it in production.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: conclave
      containers:
        - name: conclave
          image: conclave:0.5.0
          env:
            # conclave-0 is server 1.
            - {name: CONCLAVE_MY_ID, value: ordinal}
            # These are the initial members. Later pods join them, and get a vote by reconfiguration.
            - name: ZOO_SERVERS
              value: >-
                server.1=conclave-0.conclave:2888:3888;2181
                server.2=conclave-1.conclave:2888:3888;2181
                server.3=conclave-2.conclave:2888:3888;2181
            - {name: ZOO_STANDALONE_ENABLED, value: "false"}
            - {name: CONCLAVE_CFG_RECONFIG_ENABLED, value: "true"}
            # Only the super user may reconfigure, or take backups over the network.
            - name: CONCLAVE_CFG_DIGEST_AUTHENTICATION_PROVIDER_SUPER_DIGEST
              valueFrom:
                secretKeyRef: {name: conclave, key: superDigest, optional: true}
            - {name: ZOO_DATA_DIR, value: /data}
            - {name: ZOO_DATA_LOG_DIR, value: /data}
            - {name: ZOO_INIT_LIMIT, value: "10"}
            - {name: ZOO_SYNC_LIMIT, value: "5"}
            # A pod's name may not resolve, or resolve to its previous address, for a few seconds.
            - {name: CONCLAVE_CFG_QUORUM_LISTEN_ON_ALL_IPS, value: "true"}
            - {name: CONCLAVE_CFG_CNX_TIMEOUT, value: "2000"}
            - {name: CONCLAVE_CFG_FASTLEADER_MAX_NOTIFICATION_INTERVAL, value: "2000"}
            # The console is reached with kubectl port-forward. Probes and metrics have port 7000.
            - {name: CONCLAVE_CFG_ADMIN_SERVER_ADDRESS, value: 127.0.0.1}
            - name: CONCLAVE_CFG_METRICS_PROVIDER_CLASS_NAME
              value: org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
            - {name: ZOO_4LW_COMMANDS_WHITELIST, value: "srvr,mntr,ruok,isro,cons"}
            - {name: CONCLAVE_LOG_FORMAT, value: json}
          ports:
            - {name: client, containerPort: 2181}
            - {name: quorum, containerPort: 2888}
            - {name: election, containerPort: 3888}
            - {name: metrics, containerPort: 7000}
          # A server answers when it has loaded its data. It gets an hour for that.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # There is no CPU limit, because a throttled leader delays every write.
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /data}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
