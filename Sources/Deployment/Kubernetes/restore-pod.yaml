# This temporary pod mounts the volume of a stopped server, so that restored data can be copied onto it.
# docs/operations/Kubernetes.md has the commands, which also fill in the name of the claim.
apiVersion: v1
kind: Pod
metadata:
  name: conclave-restore
spec:
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: restore
      image: debian:bookworm-slim
      # Process 1 ignores SIGTERM unless it has a handler.
      command: [sh, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - {name: data, mountPath: /data}
  volumes:
    - name: data
      persistentVolumeClaim:
        claimName: data-conclave-ORDINAL
