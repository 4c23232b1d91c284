/** The example that starts a control plane of Kubernetes. */
import { join } from "node:path";
import { REPOSITORY } from "../../testing/programs.ts";

export const CONTROL_PLANE: string = join(REPOSITORY, "examples/kubernetes/control-plane.sh");

/** What that script runs. */
export const CONTROL_PLANE_PROGRAMS: readonly string[] = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
  "kubectl",
  "openssl",
];
