/** A running pod of a deployment. The API server adds defaults and the list of managed fields. */
const TIME = "2026-01-01T00:00:00Z";
const CONTAINERS = ["web", "proxy"] as const;
const PROBE = { httpGet: { path: "/health", port: 8080 } } as const;

export const POD_NAME = "web-5d9c7b6f48-0000000";

export const POD: object = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: POD_NAME, labels: { app: "web", "pod-template-hash": "5d9c7b6f48" } },
  spec: {
    nodeName: "worker-1",
    containers: CONTAINERS.map((name) => ({
      name,
      image: `example.com/shop/${name}:1.2.3`,
      env: Array.from({ length: 6 }, (_, at) => ({ name: `SETTING_${at}`, value: `value-${at}` })),
      resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "256Mi" } },
      livenessProbe: PROBE,
      readinessProbe: PROBE,
    })),
  },
};

export const POD_STATUS: object = {
  status: {
    phase: "Running",
    hostIP: "192.0.2.1",
    podIP: "198.51.100.1",
    startTime: TIME,
    conditions: ["Initialized", "Ready", "ContainersReady", "PodScheduled"].map((type) => ({
      type,
      status: "True",
      lastTransitionTime: TIME,
    })),
    containerStatuses: CONTAINERS.map((name) => ({
      name,
      ready: true,
      image: `example.com/shop/${name}:1.2.3`,
      imageID: `example.com/shop/${name}@sha256:${"0123456789abcdef".repeat(4)}`,
      containerID: `containerd://${"fedcba9876543210".repeat(4)}`,
      state: { running: { startedAt: TIME } },
    })),
  },
};
