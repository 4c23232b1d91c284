/** Three secured nodes. docs/operating/deployment.md gives the reasons for these choices. */
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type {
  Container,
  EnvVar,
  PersistentVolumeClaim,
  PodSpec,
  Probe,
  Service,
} from "kubernetes-types/core/v1.js";
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import type { PodDisruptionBudget } from "kubernetes-types/policy/v1.js";

export const NAME = "caucus";
export const LABELS = { "app.kubernetes.io/name": "caucus" } as const;
const OWN_PODS = { matchLabels: LABELS };
const PEERS = "caucus-peers";
export const PORT = 10_000;
const ETCD_PORT = 2_379;
export const HEALTH_PORT = 10_100;
/** The user of the image. */
const USER = 65_532;
const REPLICAS = 3;

export function claim(name: string, storage: string): PersistentVolumeClaim {
  return {
    metadata: { name },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage } } },
  };
}

export const DATA_CLAIM: PersistentVolumeClaim = claim("data", "10Gi");

export function fromPod(name: string, fieldPath: string): EnvVar {
  return { name, valueFrom: { fieldRef: { fieldPath } } };
}

function probe(path: string, periodSeconds: number, failureThreshold: number): Probe {
  return { httpGet: { path, port: "health" }, periodSeconds, timeoutSeconds: 5, failureThreshold };
}

/** The names by which clients reach a Service, separated by commas. */
export function serviceNames(service: string): string {
  const domains = ["", ".$(NAMESPACE)", ".$(NAMESPACE).svc", ".$(NAMESPACE).svc.cluster.local"];
  return domains.map((domain) => service + domain).join();
}

const FIRST_PODS = Array.from(
  { length: REPLICAS },
  (_, at) => `${NAME}-${at + 1}.${PEERS}:${PORT}`,
);

export const PROBED: Partial<Container> = {
  // A probe that can kill the pod must not depend on other pods.
  startupProbe: probe("/livez", 2, 300),
  livenessProbe: probe("/livez", 10, 6),
  readinessProbe: probe("/readyz?strict", 2, 3),
  // Services go on sending new connections to a pod for a moment after its deletion has begun.
  lifecycle: { preStop: { sleep: { seconds: 5 } } },
};

export const CONFINED: Partial<Container> = {
  securityContext: {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
    readOnlyRootFilesystem: true,
  },
  terminationMessagePolicy: "FallbackToLogsOnError",
};

export const UNPRIVILEGED: Partial<PodSpec> = {
  automountServiceAccountToken: false,
  enableServiceLinks: false,
  terminationGracePeriodSeconds: 60,
  securityContext: {
    runAsNonRoot: true,
    runAsUser: USER,
    runAsGroup: USER,
    fsGroup: USER,
    fsGroupChangePolicy: "OnRootMismatch",
    seccompProfile: { type: "RuntimeDefault" },
  },
};

const CONTAINER: Container = {
  name: NAME,
  image: "caucus:local",
  env: [
    fromPod("NAMESPACE", "metadata.namespace"),
    fromPod("CAUCUS_ID", "metadata.labels['apps.kubernetes.io/pod-index']"),
    // Not the pod's name: just after a start, DNS has no address for that, or the previous one.
    fromPod("CAUCUS_PUBLIC_ADDR", "status.podIP"),
    { name: "CAUCUS_BOOTSTRAP_EXPECT", value: String(REPLICAS) },
    { name: "CAUCUS_SEED", value: `${PEERS}:${PORT}` },
    // Seeds are looked up once a minute, which is too slow when all pods have new addresses.
    { name: "CAUCUS_JOIN", value: FIRST_PODS.join() },
    { name: "CAUCUS_HTTP_HOSTS", value: serviceNames(NAME) },
    { name: "CAUCUS_ETCD_ADDR", value: `[::]:${ETCD_PORT}` },
    { name: "CAUCUS_HEALTH_ADDR", value: `[::]:${HEALTH_PORT}` },
    { name: "CAUCUS_LOG_FORMAT", value: "json" },
    { name: "CAUCUS_SECRET_FILE", value: "/run/secrets/caucus/secret" },
  ],
  ports: [
    { name: "api", containerPort: PORT },
    { name: "etcd", containerPort: ETCD_PORT },
    { name: "health", containerPort: HEALTH_PORT },
  ],
  ...PROBED,
  // No limit on the processor: a throttled leader misses its heartbeats.
  resources: { requests: { cpu: "500m", memory: "2Gi" }, limits: { memory: "2Gi" } },
  ...CONFINED,
  volumeMounts: [
    { name: "data", mountPath: "/data" },
    { name: "secret", mountPath: "/run/secrets/caucus", readOnly: true },
    // For commands in the pod: "caucus kv revert" keeps its plan here, and unpacks backups.
    { name: "tmp", mountPath: "/tmp" },
  ],
};

const POD: PodSpec = {
  ...UNPRIVILEGED,
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [
        { labelSelector: OWN_PODS, topologyKey: "kubernetes.io/hostname" },
      ],
    },
  },
  topologySpreadConstraints: [
    {
      labelSelector: OWN_PODS,
      topologyKey: "topology.kubernetes.io/zone",
      maxSkew: 1,
      whenUnsatisfiable: "ScheduleAnyway",
    },
  ],
  containers: [CONTAINER],
  volumes: [
    { name: "secret", secret: { secretName: NAME, defaultMode: 0o440 } },
    { name: "tmp", emptyDir: {} },
  ],
};

const NODES: StatefulSet = {
  apiVersion: "apps/v1",
  kind: "StatefulSet",
  metadata: { name: NAME, labels: LABELS },
  spec: {
    replicas: REPLICAS,
    // The number of a pod is its --id, which can't be 0.
    ordinals: { start: 1 },
    // No pod becomes ready alone. rollout-guard.ts makes up for what this costs in updates.
    podManagementPolicy: "Parallel",
    serviceName: PEERS,
    selector: OWN_PODS,
    template: { metadata: { labels: LABELS }, spec: POD },
    volumeClaimTemplates: [DATA_CLAIM],
  },
};

const FOR_CLIENTS: Service = {
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: NAME, labels: LABELS },
  spec: {
    selector: LABELS,
    ports: [
      { name: "api", port: PORT },
      { name: "etcd", port: ETCD_PORT },
    ],
  },
};

const FOR_PEERS: Service = {
  ...FOR_CLIENTS,
  metadata: { name: PEERS, labels: LABELS },
  spec: { ...FOR_CLIENTS.spec, clusterIP: "None", publishNotReadyAddresses: true },
};

const BUDGET: PodDisruptionBudget = {
  apiVersion: "policy/v1",
  kind: "PodDisruptionBudget",
  metadata: { name: NAME, labels: LABELS },
  spec: { selector: OWN_PODS, maxUnavailable: 1 },
};

/** Closes the health port, which asks for no credential. Probes of the kubelet always pass. */
const POLICY: NetworkPolicy = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { name: NAME, labels: LABELS },
  spec: {
    podSelector: OWN_PODS,
    ingress: [
      { ports: [PORT, ETCD_PORT].map((port) => ({ protocol: "TCP", port })) },
      { ports: [{ protocol: "UDP", port: PORT }], from: [{ podSelector: OWN_PODS }] },
    ],
  },
};

export const BASE: readonly object[] = [NODES, FOR_CLIENTS, FOR_PEERS, BUDGET, POLICY];
