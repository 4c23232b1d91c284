/** What the overlays and components of kustomize change in the base, or add to it. */
import type { StatefulSetSpec } from "kubernetes-types/apps/v1.js";
import type { Container } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import { RULES } from "../grafana/alerts.ts";
import { claim, DATA_CLAIM, LABELS, NAME } from "./base.ts";

function patch(spec: Partial<StatefulSetSpec>, container: Partial<Container>): object {
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: NAME },
    spec: { ...spec, template: { spec: { containers: [{ name: NAME, ...container }] } } },
  };
}

export const SINGLE: object = patch(
  { replicas: 1 },
  {
    env: [
      { name: "CAUCUS_BOOTSTRAP_EXPECT", value: "1" },
      { name: "CAUCUS_JOIN", value: "" },
    ],
    resources: { requests: { cpu: "100m", memory: "256Mi" } },
  },
);

export const BACKUPS: object = patch(
  // A patch replaces this list as a whole.
  { volumeClaimTemplates: [DATA_CLAIM, claim("backups", "20Gi")] },
  {
    env: [{ name: "CAUCUS_BACKUP_DIR", value: "/backups" }],
    volumeMounts: [{ name: "backups", mountPath: "/backups" }],
  },
);

const SCRAPES: NetworkPolicy = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: "caucus-metrics", labels: LABELS },
  spec: {
    podSelector: { matchLabels: LABELS },
    ingress: [
      {
        ports: [{ port: "health" }],
        from: [
          { namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "monitoring" } } },
        ],
      },
    ],
  },
};

function forOperator(kind: string, spec: object): object {
  return {
    apiVersion: "monitoring.coreos.com/v1",
    kind,
    metadata: { name: NAME, labels: LABELS },
    spec,
  };
}

export const MONITORING: readonly object[] = [
  SCRAPES,
  forOperator("PodMonitor", {
    selector: { matchLabels: LABELS },
    podMetricsEndpoints: [
      {
        port: "health",
        path: "/metrics/prometheus",
        // The address of a pod changes with each start, and its name does not.
        relabelings: [{ sourceLabels: ["__meta_kubernetes_pod_name"], targetLabel: "instance" }],
      },
    ],
  }),
  forOperator("PrometheusRule", RULES),
];
