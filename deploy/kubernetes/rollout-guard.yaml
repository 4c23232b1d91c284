# Written by "npm run fix" from deploy/src. Make your changes there.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: caucus-rollout-guard
  labels:
    app.kubernetes.io/name: caucus
spec:
  paramKind:
    apiVersion: apps/v1
    kind: StatefulSet
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: caucus
    resourceRules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - DELETE
        resources:
          - pods
  matchConditions:
    - name: by-the-controller
      expression: request.userInfo.username in ["system:serviceaccount:kube-system:statefulset-controller","system:kube-controller-manager"]
    - name: of-this-set
      expression: oldObject.metadata.?ownerReferences.orValue([]).exists(o, o.uid == params.metadata.uid)
    - name: ready
      expression: oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
    - name: not-scaled-away
      expression: int(oldObject.metadata.labels['apps.kubernetes.io/pod-index']) <= params.spec.replicas
  validations:
    - expression: params.status.?readyReplicas.orValue(0) >= params.spec.replicas && params.status.?readyReplicas.orValue(0) == params.status.replicas
      message: the rollout waits until all pods of caucus are ready; if one needs the update to become ready, delete that pod
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: caucus-rollout-guard
  labels:
    app.kubernetes.io/name: caucus
spec:
  policyName: caucus-rollout-guard
  paramRef:
    selector:
      matchLabels:
        app.kubernetes.io/name: caucus
    parameterNotFoundAction: Allow
  validationActions:
    - Deny
