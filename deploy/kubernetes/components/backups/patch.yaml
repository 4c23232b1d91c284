# Written by "npm run fix" from deploy/src. Make your changes there.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: caucus
spec:
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
    - metadata:
        name: backups
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi
  template:
    spec:
      containers:
        - name: caucus
          env:
            - name: CAUCUS_BACKUP_DIR
              value: /backups
          volumeMounts:
            - name: backups
              mountPath: /backups
