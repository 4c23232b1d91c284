/** A real control plane of Kubernetes, started as in `examples/kubernetes`, and a workload for it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { eventually, freePorts } from "@caucus/base/testing";
import { type CaucusProcess, startProgram } from "@caucus/cli/testing";
import { REPOSITORY } from "@caucus/e2e/testing";

export const KUBERNETES: readonly string[] = [
  ...["kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "openssl"],
];

const PATIENT_MS = 180_000;

/** Expiry, compaction and the end of a namespace then take a minute at most. */
const HASTE = [
  "--event-ttl=20s",
  "--etcd-compaction-interval=15s",
  "--delete-collection-workers=16",
];

/** The fields of objects and lists that the tests look at. */
export interface Resource {
  readonly metadata: {
    readonly name: string;
    readonly resourceVersion: string;
    readonly continue?: string;
    readonly remainingItemCount?: number;
  };
  readonly spec: { readonly holderIdentity: string; readonly renewTime: string };
  readonly data: Readonly<Record<string, string>>;
  readonly items: readonly Resource[];
}

export class ControlPlane implements AsyncDisposable {
  readonly #script: CaucusProcess;
  readonly #folder: string;
  readonly #port: number;
  readonly #agent: Agent = new Agent({ keepAlive: true });

  private constructor(folder: string, port: number, flags: readonly string[]) {
    this.#folder = folder;
    this.#port = port;
    const script = join(REPOSITORY, "examples/kubernetes/control-plane.sh");
    this.#script = startProgram(script, [...flags, ...HASTE], {
      ...{ WORK_DIR: folder, API_PORT: String(port) },
      // A cache that differs from the store ends the API server.
      KUBE_WATCHCACHE_CONSISTENCY_CHECKER: "true",
    });
  }

  static async start(folder: string, flags: readonly string[]): Promise<ControlPlane> {
    const [port = 0] = await freePorts(1);
    const plane = new ControlPlane(folder, port, flags);
    try {
      await plane.until("the controllers run", () => plane.makeNamespace(`started-${port}`));
      return plane;
    } catch (thrown) {
      await plane[Symbol.asyncDispose]();
      throw thrown;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    this.#script.child.kill();
    await this.#script.ended;
  }

  /** Polls, but not once a part of the control plane has ended. */
  async until(what: string, look: () => Promise<unknown>): Promise<void> {
    try {
      await eventually(
        what,
        async () => this.#script.end !== undefined || (await look()),
        PATIENT_MS,
      );
      assert.equal(this.#script.end, undefined, this.#script.printed());
    } catch (thrown) {
      const logs = readdirSync(this.#folder).filter((name) => name.endsWith(".log"));
      const endOf = (log: string): string[] =>
        readFileSync(join(this.#folder, log), "utf8").split("\n").slice(-10);
      const ends = logs.flatMap((log) => [`--- ${log}`, ...endOf(log)]);
      throw new Error([what, ...ends].join("\n"), { cause: thrown });
    }
  }

  /** `line` is a method and a path. */
  async open(line: string, body?: object): Promise<IncomingMessage> {
    const [method, path] = line.split(" ");
    const read = (name: string): string => readFileSync(join(this.#folder, name), "utf8").trim();
    const type = method === "PATCH" ? "merge-patch+json" : "json";
    const headers = {
      authorization: `Bearer ${read("token")}`,
      "content-type": `application/${type}`,
    };
    const sent = request({
      host: "127.0.0.1",
      port: this.#port,
      method,
      path,
      headers,
      agent: this.#agent,
      // The first request can come while the file is still empty, so it is read for each.
      ca: read("api.crt"),
    });
    const [answer] = await once(sent.end(body && JSON.stringify(body)), "response");
    return answer;
  }

  async ask(line: string, body?: object): Promise<{ status: number; text: string }> {
    const answer = await this.open(line, body);
    return { status: answer.statusCode ?? 0, text: await text(answer) };
  }

  /** For what must succeed. */
  async json(line: string, body?: object): Promise<Resource> {
    const answer = await this.ask(line, body);
    assert.ok(answer.status < 300, `${line}: ${answer.status} ${answer.text.slice(0, 500)}`);
    return JSON.parse(answer.text);
  }

  /** Resolves once a controller has given it a service account, which pods need. */
  async makeNamespace(name: string): Promise<void> {
    await this.ask("POST /api/v1/namespaces", { metadata: { name } });
    await this.until(`${name} has its account`, () =>
      this.json(`GET ${within(name)}/serviceaccounts/default`),
    );
  }

  /** The leases of the controller manager and of the scheduler. */
  elections(): Promise<Resource["spec"][]> {
    const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
    const names = ["kube-controller-manager", "kube-scheduler"];
    return Promise.all(names.map(async (name) => (await this.json(`GET ${leases}/${name}`)).spec));
  }
}

export function within(namespace: string): string {
  return `/api/v1/namespaces/${namespace}`;
}

export function configMap(name: string, bytes: number): object {
  return { metadata: { name }, data: { text: "x".repeat(bytes) } };
}

/** Runs `step` for 0 to `count` - 1, sixteen at a time. */
async function each(count: number, step: (place: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await step(next++);
  };
  await Promise.all(Array.from({ length: 16 }, work));
}

/** Much of what users do, in a namespace that is gone at the end. */
export async function runWorkload(plane: ControlPlane, namespace: string): Promise<void> {
  await plane.makeNamespace(namespace);
  await pageAndWatchEvents(plane, namespace);
  await writeConfigMaps(plane, namespace);
  await scaleDeployment(plane, namespace);
  await defineResource(plane, namespace);
  await plane.json(`DELETE ${within(namespace)}`);
  await plane.until(
    "the namespace is gone",
    async () => (await plane.ask(`GET ${within(namespace)}`)).status === 404,
  );
}

/** Events have no cache, so their lists and watches reach the store. They end with their leases. */
async function pageAndWatchEvents(plane: ControlPlane, namespace: string): Promise<void> {
  const events = `${within(namespace)}/events`;
  const { resourceVersion } = (await plane.json(`GET ${events}`)).metadata;
  const watch = await plane.open(
    `GET ${events}?watch=1&allowWatchBookmarks=true&resourceVersion=${resourceVersion}`,
  );
  const involvedObject = { kind: "Pod", namespace, name: "none" };
  await each(300, (place) =>
    plane.json(`POST ${events}`, { metadata: { name: `e${place}` }, involvedObject }),
  );
  const remaining: (number | undefined)[] = [];
  for (let next: string | undefined = ""; next !== undefined; ) {
    const { items, metadata }: Resource = await plane.json(
      `GET ${events}?limit=100&continue=${next}`,
    );
    assert.equal(items.length, 100);
    remaining.push(metadata.remainingItemCount);
    next = metadata.continue;
  }
  assert.deepEqual(remaining, [200, 100, undefined]);
  const isCompacted = async (version: string): Promise<boolean> => {
    const old = `GET ${events}?resourceVersion=${version}&resourceVersionMatch=Exact`;
    return (await plane.ask(old)).status === 410;
  };
  const seen: string[] = [];
  let expected = [...Array(300).fill("ADDED"), ...Array(300).fill("DELETED")];
  let reached = resourceVersion;
  for await (const line of createInterface({ input: watch })) {
    const { object, type } = JSON.parse(line);
    if (type === "ERROR") {
      // This watch asks for no progress. If its member restarts, it resumes at its last event, which may
      // have been compacted meanwhile.
      assert.deepEqual([object.code, await isCompacted(reached)], [410, true], line);
      expected = expected.slice(0, Math.max(300, seen.length));
      break;
    }
    reached = object.metadata.resourceVersion;
    if (type !== "BOOKMARK" && seen.push(type) === 600) break;
  }
  watch.destroy();
  assert.deepEqual(seen, expected);
  await plane.until("the events have ended", async () => {
    const { items } = await plane.json(`GET ${events}`);
    return items.every(({ metadata }) => !/^e\d+$/.test(metadata.name));
  });
  await plane.until("the first revision is compacted", () => isCompacted(resourceVersion));
}

async function writeConfigMaps(plane: ControlPlane, namespace: string): Promise<void> {
  const maps = `${within(namespace)}/configmaps`;
  await each(1_000, (place) => plane.json(`POST ${maps}`, configMap(`m${place}`, 1_000)));
  const { items } = await plane.json(`GET ${maps}`);
  assert.equal(items.filter(({ metadata }) => /^m\d/.test(metadata.name)).length, 1_000);
  const old = await plane.json(`GET ${maps}/m0`);
  const update = (place: number) =>
    plane.ask(`PUT ${maps}/m0`, { ...old, data: { text: `${place}` } });
  const statuses = (await Promise.all([0, 1, 2, 3].map(update))).map(({ status }) => status);
  assert.deepEqual(statuses.sort(), [200, 409, 409, 409]);
  const largest = 1_024 * 1_024 - "text".length;
  await plane.json(`POST ${maps}`, configMap("large", largest));
  await plane.json(`PATCH ${maps}/large`, { data: { text: "y".repeat(largest) } });
  assert.equal((await plane.json(`GET ${maps}/large`)).data["text"], "y".repeat(largest));
}

export async function scaleDeployment(
  plane: ControlPlane,
  namespace: string,
  replicas = 500,
): Promise<void> {
  const deployments = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const labels = { app: "web" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "web", image: "none" }] } };
  const spec = { replicas: 0, selector: { matchLabels: labels }, template };
  const hasPods = (count: number) => async () =>
    (await plane.json(`GET ${within(namespace)}/pods`)).items.length === count;
  await plane.json(`POST ${deployments}`, { metadata: { name: "web" }, spec });
  await plane.json(`PATCH ${deployments}/web`, { spec: { replicas } });
  await plane.until(`${replicas} pods`, hasPods(replicas));
  await plane.json(`DELETE ${deployments}/web`);
  await plane.until("no pods", hasPods(0));
}

async function defineResource(plane: ControlPlane, namespace: string): Promise<void> {
  const group = `${namespace}.example.com`;
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  await plane.json("POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: `things.${group}` },
    spec: { group, versions, scope: "Namespaced", names: { plural: "things", kind: "Thing" } },
  });
  const things = `/apis/${group}/v1/namespaces/${namespace}/things`;
  const thing = (name: string, bytes: number) => ({
    ...{ apiVersion: `${group}/v1`, kind: "Thing" },
    ...configMap(name, bytes),
  });
  await plane.until("the resource is served", () => plane.json(`GET ${things}`));
  await plane.json(`POST ${things}`, thing("fits", 1_500_000));
  assert.match(
    (await plane.ask(`POST ${things}`, thing("large", 1_800_000))).text,
    /request is too large/,
  );
}
