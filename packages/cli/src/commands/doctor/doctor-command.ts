import { resolve } from "node:path";
import {
  type AnySchema,
  type CliCommand,
  defineCommand,
  ExitError,
  type FlagsOf,
  print,
  type Sources,
} from "@caucus/cli-base";
import { STATUS_SCHEMA } from "../cluster/status-command.ts";
import { judgeAcls } from "./acl-checks.ts";
import { judgeAgents, MEMBERS_UNCHECKED } from "./agent-checks.ts";
import { judgeCluster } from "./cluster-checks.ts";
import { type Finding, findingLines } from "./finding.ts";
import { surveyCluster } from "./survey.ts";

const DOCTOR_SCHEMA = {
  dataDir: {
    type: "path",
    placeholder: "DIR",
    settableBy: "flag",
    doc: "Checks this data directory instead of a running cluster.",
  },
  strict: {
    type: "flag",
    settableBy: "flag",
    doc: "Exits with 15 for warnings too, except those about the version of Node.js and about refused clients.",
  },
  ...STATUS_SCHEMA,
  timeoutMs: { ...STATUS_SCHEMA.timeoutMs, default: 5_000 },
} as const satisfies AnySchema;

type DoctorFlags = FlagsOf<typeof DOCTOR_SCHEMA>;

export const DOCTOR_COMMAND: CliCommand = defineCommand({
  name: "doctor",
  otherWords: ["diagnose"],
  summary: "looks for faults in a running cluster or a data directory, and gives advice",
  about: [
    "Checks every member of a running cluster: identity, health, versions, security settings, certificates, credentials in use that expire soon, the clients that it has refused lately, throttles, clocks, fsync latency, disk space, open files, tables that are nearly full, the age of the last backup, and what a restart of each node would risk. It also checks the agents that --endpoint names. It needs no leader, and changes nothing.",
    "With --data-dir, it checks that directory instead: whether a node would start from it, whether all data can be read, and its disk. The node can't start meanwhile.",
    "Exits with 15 if it finds a problem.",
  ],
  schema: DOCTOR_SCHEMA,
  async run(flags, context, _, sources) {
    const findings = await examine(flags, sources);
    const problems = findings.filter(({ severity }) => severity === "problem").length;
    const warnings = findings.filter(({ severity }) => severity === "warning").length;
    const lines = [...findingLines(findings), "", `problems: ${problems}, warnings: ${warnings}`];
    print(context, flags, { problems, warnings, findings }, lines.join("\n"));
    // Neither a version of Node.js that Caucus supports nor a stranger may fail a script.
    const isWarned = findings.some(
      ({ check, severity }) => severity === "warning" && check !== "runtime" && check !== "clients",
    );
    return problems > 0 || (flags.strict && isWarned) ? "unhealthy" : "ok";
  },
});

async function examine(flags: DoctorFlags, sources: Sources): Promise<readonly Finding[]> {
  const endpointSource = sources["endpoint"]?.kind;
  if (flags.dataDir === undefined) {
    const agents = judgeAgents(flags);
    const survey = await surveyCluster(flags, endpointSource === "default").catch(
      async (thrown: unknown) => {
        // An agent that is not ready explains why no member has answered.
        if (!(await agents).some(({ severity }) => severity === "problem")) throw thrown;
      },
    );
    if (survey === undefined) return await agents;
    // An agent on plain HTTP hides members that speak TLS. They must not be reported as lost.
    if (survey.isIndirect && (await agents).length > 0)
      return [...(await agents), ...MEMBERS_UNCHECKED];
    return [...judgeCluster(survey), ...(await agents), ...(await judgeAcls(flags, survey))];
  }
  if (endpointSource === "flag")
    throw new ExitError("usage", "use either --data-dir or --endpoint, not both");
  const { judgeDirectory } = await import("./directory-checks.ts");
  return await judgeDirectory(resolve(flags.dataDir));
}
