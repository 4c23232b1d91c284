# Written by "npm run fix" from deploy/src. Make your changes there.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: caucus
spec:
  replicas: 1
  template:
    spec:
      containers:
        - name: caucus
          env:
            - name: CAUCUS_BOOTSTRAP_EXPECT
              value: "1"
            - name: CAUCUS_JOIN
              value: ""
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
