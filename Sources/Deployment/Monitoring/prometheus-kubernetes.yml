# A configuration for a Prometheus that runs in the same cluster as the StatefulSet in ../Kubernetes.
# Its service account needs a ClusterRole that allows it to list and watch pods.
rule_files: [alerts.yml]

scrape_configs:
  # The alert rules apply only to jobs whose name contains "conclave".
  - job_name: conclave
    scrape_interval: 15s
    # This role also finds pods that are not ready, such as servers without a quorum.
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - {role: pod, label: app.kubernetes.io/name=conclave}
    relabel_configs:
      # Discovery makes a target of every container port.
      - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep}
      - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
      # Each StatefulSet is one ensemble.
      - {source_labels: [__meta_kubernetes_pod_controller_name], target_label: ensemble}
      # A replaced pod has a new address but the same name, so its time series continue.
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
