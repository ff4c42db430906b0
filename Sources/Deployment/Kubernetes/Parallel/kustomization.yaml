apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - conclave.yaml
  - network-policy.yaml
