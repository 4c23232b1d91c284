/**
 * With `Parallel`, the controller of StatefulSets replaces a pod even while one with a lower number
 * is down, and it asks no disruption budget. This policy refuses that deletion, which the controller
 * then repeats until all pods are ready. `OnDelete` would leave every update to the operator, and
 * with `OrderedReady` the first pod would wait for ever for the second.
 */
import type {
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
} from "kubernetes-types/admissionregistration/v1.js";
import { LABELS, NAME } from "./base.ts";

const GUARD = "caucus-rollout-guard";

/** The second is its name where the controllers have no service accounts of their own. */
const CONTROLLER = [
  "system:serviceaccount:kube-system:statefulset-controller",
  "system:kube-controller-manager",
];

/** Apart, because `kubernetes-types` lacks the field `resources`. */
const DELETIONS = {
  apiGroups: [""],
  apiVersions: ["v1"],
  operations: ["DELETE"],
  resources: ["pods"],
};

const POLICY: ValidatingAdmissionPolicy = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "ValidatingAdmissionPolicy",
  metadata: { name: GUARD, labels: LABELS },
  spec: {
    paramKind: { apiVersion: "apps/v1", kind: "StatefulSet" },
    matchConstraints: {
      objectSelector: { matchLabels: LABELS },
      resourceRules: [DELETIONS],
    },
    matchConditions: [
      {
        name: "by-the-controller",
        expression: `request.userInfo.username in ${JSON.stringify(CONTROLLER)}`,
      },
      {
        name: "of-this-set",
        expression:
          "oldObject.metadata.?ownerReferences.orValue([]).exists(o, o.uid == params.metadata.uid)",
      },
      {
        name: "ready",
        expression:
          "oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')",
      },
      {
        name: "not-scaled-away",
        expression:
          "int(oldObject.metadata.labels['apps.kubernetes.io/pod-index']) <= params.spec.replicas",
      },
    ],
    validations: [
      {
        expression:
          "params.status.?readyReplicas.orValue(0) >= params.spec.replicas && params.status.?readyReplicas.orValue(0) == params.status.replicas",
        message: `the rollout waits until all pods of ${NAME} are ready; if one needs the update to become ready, delete that pod`,
      },
    ],
  },
};

const BINDING: ValidatingAdmissionPolicyBinding = {
  apiVersion: "admissionregistration.k8s.io/v1",
  kind: "ValidatingAdmissionPolicyBinding",
  metadata: { name: GUARD, labels: LABELS },
  spec: {
    policyName: GUARD,
    // Without a namespace, these are the sets in that of the pod.
    paramRef: { selector: { matchLabels: LABELS }, parameterNotFoundAction: "Allow" },
    validationActions: ["Deny"],
  },
};

export const ROLLOUT_GUARD: readonly object[] = [POLICY, BINDING];
