/** The manual's recipe undoes three deletions of objects with owners, each in a namespace of its own, and that of a claim. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdtempDisposable, rm } from "node:fs/promises";
import { join } from "node:path";
import { compareTexts } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { runCommand } from "@caucus/cli/testing";
import { runRecipe } from "../../testing/recipes.ts";
import type { Example } from "../example.ts";
import { START_MS_MAX, type Stage } from "../stage.ts";

type Kubectl = (line: string) => Promise<string>;

const MISTAKES = {
  deleted: "kubectl delete -n deleted statefulset/db serviceaccount/bot pvc/old",
  orphaned: "kubectl delete statefulset db -n orphaned --cascade=orphan",
  app: "kubectl delete namespace app",
};
const NAMESPACES = Object.keys(MISTAKES);
const KINDS = "sts,controllerrevisions,pods,pvc,secrets,configmaps,serviceaccounts,services,notes";
const TOKEN = "kubernetes.io/service-account";
const STORAGE = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
const LABELS = { app: "db" };
const REPLICAS = [0, 1, 2];

const object = (apiVersion: string, kind: string, metadata: object, spec?: object) => ({
  apiVersion,
  kind,
  metadata,
  spec,
});

const NOTES = object(
  "apiextensions.k8s.io/v1",
  "CustomResourceDefinition",
  { name: "notes.example.com" },
  {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "notes", kind: "Note" },
    versions: [
      { name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } },
    ],
  },
);

/** The controller manager itself deletes the folder of a volume below /tmp. */
function claimOf(name: string, path: string, persistentVolumeReclaimPolicy: string): object[] {
  const [namespace, volumeName] = ["deleted", `deleted-${name}`];
  const { accessModes, resources } = STORAGE;
  const volume = { accessModes, capacity: resources.requests, persistentVolumeReclaimPolicy };
  return [
    object("v1", "PersistentVolume", { name: volumeName }, { ...volume, hostPath: { path } }),
    object("v1", "PersistentVolumeClaim", { name, namespace }, { ...STORAGE, volumeName }),
  ];
}

function workloadOf(namespace: string): object[] {
  const volumeOf = (n: number) => ({
    accessModes: STORAGE.accessModes,
    capacity: STORAGE.resources.requests,
    csi: { driver: "none.example.com", volumeHandle: `${namespace}-${n}` },
    claimRef: { namespace, name: `data-db-${n}` },
  });
  const set = {
    replicas: REPLICAS.length,
    podManagementPolicy: "Parallel",
    persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: { containers: [{ name: "db", image: "none" }] },
    },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: STORAGE }],
  };
  return [
    object("v1", "Namespace", { name: namespace }),
    ...REPLICAS.map((n) =>
      object("v1", "PersistentVolume", { name: `${namespace}-${n}` }, volumeOf(n)),
    ),
    object("v1", "Service", { name: "db", namespace }, { ports: [{ port: 80 }] }),
    object("apps/v1", "StatefulSet", { name: "db", namespace }, set),
  ];
}

function dependentsOf(namespace: string, uid: string): object[] {
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "StatefulSet", name: "db", uid }];
  return [
    ...Array.from({ length: 10 }, (_, n) =>
      object("v1", "Secret", { name: `key-${n}`, namespace, ownerReferences }),
    ),
    object("example.com/v1", "Note", { name: "note", namespace, ownerReferences }),
  ];
}

class Namespaces {
  readonly #stage: Stage;
  readonly #kubectl: Kubectl;

  constructor(stage: Stage, kubectl: Kubectl) {
    this.#stage = stage;
    this.#kubectl = kubectl;
  }

  async create(items: readonly object[]): Promise<void> {
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await this.#kubectl(`kubectl create -f ${await this.#stage.write("objects.json", list)}`);
  }

  /** A line for each object, with its uid, those of its owners, and whether it is being deleted. */
  async lines(): Promise<string[]> {
    const columns = "namespace name uid ownerReferences[*].uid deletionTimestamp"
      .split(" ")
      .map((field) => `A:.metadata.${field}`);
    const printed = await this.#kubectl(
      `kubectl get namespaces,pv,${KINDS} -A --no-headers -o 'custom-columns=A:.kind,${columns},A:.status.phase'`,
    );
    const isOurs = new RegExp(`^\\w+ (<none> )?(${NAMESPACES.join("|")})(-\\d|-old|-new)? `);
    return printed
      .replace(/ +/g, " ")
      .split("\n")
      .filter((line) => isOurs.test(line));
  }

  until(what: string, holds: (lines: string[]) => unknown): Promise<unknown> {
    return eventually(what, async () => holds(await this.lines()), START_MS_MAX);
  }

  async fill(): Promise<string[]> {
    await this.create([
      NOTES,
      object("v1", "Namespace", { name: "app-dev" }),
      ...NAMESPACES.flatMap(workloadOf),
      ...claimOf("old", "/none", "Retain"),
      object("v1", "ServiceAccount", { name: "bot", namespace: "deleted" }),
      {
        ...object("v1", "Secret", {
          name: "token",
          namespace: "deleted",
          annotations: { [`${TOKEN}.name`]: "bot" },
        }),
        type: `${TOKEN}-token`,
      },
    ]);
    await this.#kubectl(
      "kubectl wait --for=condition=Established --timeout=300s crd/notes.example.com",
    );
    for (const namespace of NAMESPACES) {
      const uid = await this.#kubectl(
        `kubectl get sts db -n ${namespace} -o jsonpath={.metadata.uid}`,
      );
      await this.create(dependentsOf(namespace, uid));
    }
    await this.until("all pods exist, and all claims are bound and owned", (lines) => {
      const count = (pattern: RegExp) => lines.filter((line) => pattern.test(line)).length;
      const owned = /^PersistentVolumeClaim .* [\w-]{36} [\w-]{36} <none> Bound/;
      assert.deepEqual(
        [/^Pod /, owned, /^PersistentVolume .*Bound/, /^ConfigMap /, /Claim .*Pending/].map(count),
        [9, 9, 10, 3, 0],
      );
    });
    return this.lines();
  }

  /** Returns the lines of the claim and its volume. */
  async addClaim(path: string): Promise<string[]> {
    await this.create(claimOf("new", path, "Delete"));
    const isNew = (line: string) => /[ -]new /.test(line);
    await this.until(
      "the newer claim is bound",
      (lines) => lines.filter((line) => isNew(line) && line.endsWith("Bound")).length === 2,
    );
    return (await this.lines()).filter(isNew);
  }

  /** The garbage collector takes the first orphan with all that it finds at its start, and the second after them. */
  async awaitCollector(): Promise<void> {
    for (const _ of [1, 2]) {
      await this.create(dependentsOf("default", "no-such-uid"));
      await eventually(
        "the garbage collector has run",
        async () => (await this.#kubectl("kubectl get secrets,notes -o name")) === "",
        START_MS_MAX,
      );
    }
  }
}

export async function undoesDeletionsOfOwners(
  stage: Stage,
  example: Example,
  kubectl: Kubectl,
): Promise<void> {
  const environment = {
    CAUCUS_ENDPOINT: `127.0.0.1:${example.portBase}`,
    XDG_STATE_HOME: stage.folder,
  };
  const kv = (line: string) =>
    runCommand(["kv", ...line.split(" "), "--timeout-ms=60000"], { environment });
  const namespaces = new Namespaces(stage, kubectl);
  const good = await namespaces.fill();
  const { revision } = JSON.parse((await kv("retention --json")).out);
  await kubectl(Object.values(MISTAKES).join("\n"));
  await namespaces.until("the dependents of the deleted set are gone", (lines) =>
    lines.every((line) => !/^(Pod|Secret|PersistentVolumeClaim|Note) deleted /.test(line)),
  );
  await kubectl("kubectl create secret generic later -n app-dev");
  await using disk = await createDisk();
  const newer = await namespaces.addClaim(disk.path);

  const whole = await kv(
    `revert /registry/persistentvolumeclaims/deleted/ --to ${revision} --yes --controllers-stopped`,
  );
  assert.equal(whole.code, 7, whole.err);
  assert.match(whole.err, /destroy the data of the volume deleted-new.*at stake: deleted-new\./s);
  const token = await kv(`revert /registry/secrets/deleted/token --to ${revision} --yes`);
  assert.deepEqual([token.code, /its ServiceAccount bot/.test(token.err)], [7, true], token.err);

  const refused = await kv(`revert /registry/ --to ${revision} --yes`);
  assert.equal(refused.code, 7, refused.err);
  const alone = await kv(`revert /registry/secrets/orphaned/ --to ${revision} --dry-run`);
  assert.equal(alone.err.match(/would delete .* its owner StatefulSet db/g)?.length, 10, alone.err);

  const deletion = (await kv("changes /registry/namespaces/app --exact")).out
    .match(/^\d+/gm)
    ?.at(-1);
  const late = await kv(
    `revert /registry/namespaces/app --exact --to ${Number(deletion) - 1} --yes`,
  );
  assert.deepEqual([late.code, /its deletion had begun/.test(late.err)], [7, true], late.err);

  await stage.write("stop-controllers", "");
  await example.script.saw(/controller manager is stopped/);
  for (const namespace of NAMESPACES) {
    const printed = await runRecipe("guides/kubernetes.md", "Undo a deletion", stage.folder, {
      ...environment,
      namespace,
      revision,
    });
    assert.doesNotMatch(printed, /would delete|would not exist|not checked/);
  }
  // As the manual says, objects that have only lost their owner take a whole revert.
  const orphans = "secrets pods controllerrevisions persistentvolumeclaims example.com/notes"
    .split(" ")
    .map((resource) => `/registry/${resource}/orphaned/`);
  const adopted = await kv(
    `revert ${orphans.join(" ")} --to ${revision} --yes --controllers-stopped`,
  );
  assert.equal(adopted.code, 0, adopted.err);
  await rm(join(stage.folder, "stop-controllers"));
  await namespaces.awaitCollector();
  await namespaces.until(
    "the volumes are bound again",
    (lines) => !/Released|Lost/.test(`${lines}`),
  );
  const expected = [...good, ...newer].sort(compareTexts);
  assert.deepEqual((await namespaces.lines()).sort(compareTexts), expected);
  await kubectl("kubectl get secret later -n app-dev");
  assert.ok(existsSync(disk.path));

  const forced = await kv(
    `revert /registry/persistentvolumeclaims/deleted/new --to ${revision} --yes --destroy-objects`,
  );
  assert.deepEqual([forced.code, /to undo/.test(forced.err)], [0, false], forced.err);
  await eventually("the volume is destroyed", () => !existsSync(disk.path), START_MS_MAX);
}

function createDisk(): Promise<AsyncDisposable & { readonly path: string }> {
  return mkdtempDisposable("/tmp/caucus-volume-");
}
