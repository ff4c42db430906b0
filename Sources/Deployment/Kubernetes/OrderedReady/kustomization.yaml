# The same ensemble, with pods that start one after the other.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../Parallel
patches:
  - target:
      kind: StatefulSet
    patch: |-
      - op: replace
        path: /spec/podManagementPolicy
        value: OrderedReady
      # With /readyz the first pod would wait for a quorum, and the second pod for the first.
      - op: replace
        path: /spec/template/spec/containers/0/readinessProbe/httpGet/path
        value: /readyz/ordered
