# Written by "npm run fix" from deploy/src. Make your changes there.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: caucus
  labels:
    app.kubernetes.io/name: caucus
spec:
  replicas: 3
  ordinals:
    start: 1
  podManagementPolicy: Parallel
  serviceName: caucus-peers
  selector:
    matchLabels:
      app.kubernetes.io/name: caucus
  template:
    metadata:
      labels:
        app.kubernetes.io/name: caucus
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  app.kubernetes.io/name: caucus
              topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/name: caucus
          topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: caucus
          image: caucus:local
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CAUCUS_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: CAUCUS_PUBLIC_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: CAUCUS_BOOTSTRAP_EXPECT
              value: "3"
            - name: CAUCUS_SEED
              value: caucus-peers:10000
            - name: CAUCUS_JOIN
              value: caucus-1.caucus-peers:10000,caucus-2.caucus-peers:10000,caucus-3.caucus-peers:10000
            - name: CAUCUS_HTTP_HOSTS
              value: caucus,caucus.$(NAMESPACE),caucus.$(NAMESPACE).svc,caucus.$(NAMESPACE).svc.cluster.local
            - name: CAUCUS_ETCD_ADDR
              value: "[::]:2379"
            - name: CAUCUS_HEALTH_ADDR
              value: "[::]:10100"
            - name: CAUCUS_LOG_FORMAT
              value: json
            - name: CAUCUS_SECRET_FILE
              value: /run/secrets/caucus/secret
          ports:
            - name: api
              containerPort: 10000
            - name: etcd
              containerPort: 2379
            - name: health
              containerPort: 10100
          startupProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /livez
              port: health
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz?strict
              port: health
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /run/secrets/caucus
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: secret
          secret:
            secretName: caucus
            defaultMode: 288
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
---
apiVersion: v1
kind: Service
metadata:
  name: caucus
  labels:
    app.kubernetes.io/name: caucus
spec:
  selector:
    app.kubernetes.io/name: caucus
  ports:
    - name: api
      port: 10000
    - name: etcd
      port: 2379
---
apiVersion: v1
kind: Service
metadata:
  name: caucus-peers
  labels:
    app.kubernetes.io/name: caucus
spec:
  selector:
    app.kubernetes.io/name: caucus
  ports:
    - name: api
      port: 10000
    - name: etcd
      port: 2379
  clusterIP: None
  publishNotReadyAddresses: true
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: caucus
  labels:
    app.kubernetes.io/name: caucus
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: caucus
  maxUnavailable: 1
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: caucus
  labels:
    app.kubernetes.io/name: caucus
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: caucus
  ingress:
    - ports:
        - protocol: TCP
          port: 10000
        - protocol: TCP
          port: 2379
    - ports:
        - protocol: UDP
          port: 10000
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: caucus
