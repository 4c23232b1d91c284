# Three nodes with backups and alerts. Copy this folder, and name your own image.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../../base]
components: [../../components/backups, ../../components/monitoring]
# kube-prometheus-stack ignores scrapes and alerts without the name of its Helm release:
# labels: [{ pairs: { release: kube-prometheus-stack } }]
images:
  - { name: caucus, newName: registry.example/caucus, newTag: your-tag }
replicas:
  - { name: caucus, count: 3 }
