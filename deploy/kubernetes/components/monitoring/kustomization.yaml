# Scrapes and alerts. Needs the Prometheus Operator, with Prometheus in the namespace "monitoring".
# kube-prometheus-stack selects these only with the label "release: NAME-OF-ITS-HELM-RELEASE".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [monitoring.yaml]
