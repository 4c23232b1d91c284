/** An agent on every machine. docs/reference/hosting.md gives the reasons for these choices. */
import type { DaemonSet } from "kubernetes-types/apps/v1.js";
import type { Container, Service } from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import {
  CONFINED,
  fromPod,
  HEALTH_PORT,
  PORT,
  PROBED,
  serviceNames,
  UNPRIVILEGED,
} from "./base.ts";

const NAME = "caucus-agent";
/** Not those of the members, whose Services, budget and rollout guard must not count agents. */
const LABELS = { "app.kubernetes.io/name": NAME } as const;
const METADATA = { name: NAME, labels: LABELS };
const SECRETS = "/run/secrets/caucus";

const CONTAINER: Container = {
  name: NAME,
  image: "caucus:local",
  envFrom: [{ configMapRef: { name: NAME } }],
  env: [
    fromPod("NAMESPACE", "metadata.namespace"),
    // Those of the machine, so that the next pod there has the same services and sessions.
    fromPod("CAUCUS_NODE_NAME", "spec.nodeName"),
    fromPod("CAUCUS_PUBLIC_ADDR", "status.hostIP"),
    // The image sets it, and an agent would refuse it.
    { name: "CAUCUS_DATA_DIR", value: "" },
    { name: "CAUCUS_NO_GOSSIP", value: "true" },
    // Not [::], so that a pod outside the networks for plain HTTP fails at its start.
    { name: "CAUCUS_LISTEN", value: `eth0:${PORT},127.0.0.1:${PORT}` },
    { name: "CAUCUS_HTTP_HOSTS", value: serviceNames(NAME) },
    { name: "CAUCUS_HEALTH_ADDR", value: `[::]:${HEALTH_PORT}` },
    { name: "CAUCUS_LOG_FORMAT", value: "json" },
    { name: "CAUCUS_SECRET_FILE", value: `${SECRETS}/agent.secret` },
    { name: "CAUCUS_AGENT_TOKEN_FILE", value: `${SECRETS}/agent.token` },
  ],
  ports: [
    { name: "api", containerPort: PORT },
    { name: "health", containerPort: HEALTH_PORT },
  ],
  ...PROBED,
  resources: { requests: { cpu: "100m", memory: "320Mi" }, limits: { memory: "320Mi" } },
  ...CONFINED,
  volumeMounts: [{ name: "secret", mountPath: SECRETS, readOnly: true }],
};

const PODS: DaemonSet = {
  apiVersion: "apps/v1",
  kind: "DaemonSet",
  metadata: METADATA,
  spec: {
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: {
        ...UNPRIVILEGED,
        // A pod on a machine without an agent would reach none.
        tolerations: [{ operator: "Exists" }],
        containers: [CONTAINER],
        volumes: [{ name: "secret", secret: { secretName: NAME, defaultMode: 0o440 } }],
      },
    },
  },
};

const ON_SAME_MACHINE: Service = {
  apiVersion: "v1",
  kind: "Service",
  metadata: METADATA,
  spec: { selector: LABELS, internalTrafficPolicy: "Local", ports: [{ name: "api", port: PORT }] },
};

/** Closes the health port, which asks for no credential. */
const POLICY: NetworkPolicy = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: METADATA,
  spec: {
    podSelector: { matchLabels: LABELS },
    ingress: [{ ports: [{ protocol: "TCP", port: PORT }] }],
  },
};

export const AGENTS: readonly object[] = [PODS, ON_SAME_MACHINE, POLICY];
