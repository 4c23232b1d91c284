# Written by "npm run fix" from deploy/src. Make your changes there.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: caucus-agent
  labels:
    app.kubernetes.io/name: caucus-agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: caucus-agent
  template:
    metadata:
      labels:
        app.kubernetes.io/name: caucus-agent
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
      tolerations:
        - operator: Exists
      containers:
        - name: caucus-agent
          image: caucus:local
          envFrom:
            - configMapRef:
                name: caucus-agent
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: CAUCUS_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: CAUCUS_PUBLIC_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: CAUCUS_DATA_DIR
              value: ""
            - name: CAUCUS_NO_GOSSIP
              value: "true"
            - name: CAUCUS_LISTEN
              value: eth0:10000,127.0.0.1:10000
            - name: CAUCUS_HTTP_HOSTS
              value: caucus-agent,caucus-agent.$(NAMESPACE),caucus-agent.$(NAMESPACE).svc,caucus-agent.$(NAMESPACE).svc.cluster.local
            - name: CAUCUS_HEALTH_ADDR
              value: "[::]:10100"
            - name: CAUCUS_LOG_FORMAT
              value: json
            - name: CAUCUS_SECRET_FILE
              value: /run/secrets/caucus/agent.secret
            - name: CAUCUS_AGENT_TOKEN_FILE
              value: /run/secrets/caucus/agent.token
          ports:
            - name: api
              containerPort: 10000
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
              cpu: 100m
              memory: 320Mi
            limits:
              memory: 320Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: secret
              mountPath: /run/secrets/caucus
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: caucus-agent
            defaultMode: 288
---
apiVersion: v1
kind: Service
metadata:
  name: caucus-agent
  labels:
    app.kubernetes.io/name: caucus-agent
spec:
  selector:
    app.kubernetes.io/name: caucus-agent
  internalTrafficPolicy: Local
  ports:
    - name: api
      port: 10000
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: caucus-agent
  labels:
    app.kubernetes.io/name: caucus-agent
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: caucus-agent
  ingress:
    - ports:
        - protocol: TCP
          port: 10000
