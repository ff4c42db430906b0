# Admits only labelled pods to the servers. It has no effect unless the cluster's network plugin enforces such policies.
# Probes and kubectl port-forward do not pass through it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: conclave
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: conclave
  policyTypes: [Ingress]
  ingress:
    # Any peer at the ports 2888 and 3888 can read and change all data, so only the servers may reach them.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: conclave
    # Clients in this namespace. Add a namespaceSelector to the podSelector's entry to admit those of another.
    - from:
        - podSelector:
            matchLabels:
              conclave-client: "true"
      ports:
        - port: 2181
    # Prometheus may run in any namespace. This port serves only metrics and health checks.
    - from:
        - namespaceSelector: {}
      ports:
        - port: 7000
