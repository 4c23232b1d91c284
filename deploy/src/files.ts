import { stringify } from "yaml";
import { RULES } from "./grafana/alerts.ts";
import { DASHBOARD } from "./grafana/dashboard.ts";
import { BACKUPS, MONITORING, SINGLE } from "./kubernetes/additions.ts";
import { AGENTS } from "./kubernetes/agents.ts";
import { BASE } from "./kubernetes/base.ts";
import { ROLLOUT_GUARD } from "./kubernetes/rollout-guard.ts";

function yaml(...documents: readonly object[]): string {
  const texts = documents.map((one) =>
    stringify(one, { aliasDuplicateObjects: false, lineWidth: 0 }),
  );
  return `# Written by "npm run fix" from deploy/src. Make your changes there.\n${texts.join("---\n")}`;
}

/** The text of each generated file, by its path in the repository. */
export const FILES: ReadonlyMap<string, string> = new Map([
  ["deploy/grafana/alerts.yaml", yaml(RULES)],
  ["deploy/grafana/dashboard.json", `${JSON.stringify(DASHBOARD, undefined, 2)}\n`],
  ["deploy/kubernetes/agents/agents.yaml", yaml(...AGENTS)],
  ["deploy/kubernetes/base/caucus.yaml", yaml(...BASE)],
  ["deploy/kubernetes/components/backups/patch.yaml", yaml(BACKUPS)],
  ["deploy/kubernetes/components/monitoring/monitoring.yaml", yaml(...MONITORING)],
  ["deploy/kubernetes/overlays/single/patch.yaml", yaml(SINGLE)],
  ["deploy/kubernetes/rollout-guard.yaml", yaml(...ROLLOUT_GUARD)],
]);
