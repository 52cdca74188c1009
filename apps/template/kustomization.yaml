# Your settings for Kubernetes, on top of the manifest that the build writes: `kubectl apply -k .`
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [build/deploy/counter/kubernetes/counter.yaml]
images:
  - {name: counter, newName: registry.example/counter, newTag: "1"}
replicas:
  # A new cluster with 1 waits for: kubectl exec counter-0 -- touch /data/alone
  - {name: counter, count: 3}
patches:
  # Further flags of `counter serve`, one in each operation.
  - target: {kind: StatefulSet, name: counter}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --memory-budget=16MiB}
