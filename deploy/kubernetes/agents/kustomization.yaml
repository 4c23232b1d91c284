# An agent on every machine, for the namespace of the members. Copy this folder, and name your image and pod network.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [agents.yaml]
images:
  - { name: caucus, newName: registry.example/caucus, newTag: your-tag }
configMapGenerator:
  - name: caucus-agent
    literals:
      - CAUCUS_PLAIN_HTTP_NETWORKS=10.244.0.0/16
      # The members' Service, or the HTTP addresses of members elsewhere.
      - CAUCUS_SEED=caucus:10000
