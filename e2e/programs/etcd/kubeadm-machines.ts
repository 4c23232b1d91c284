/** Machines for kubeadm. Each has its own /etc, /var/lib and /root, and all share a network that has only loopback. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { CAUCUS_BIN } from "@caucus/cli/internal";
import { type CaucusProcess, installed } from "@caucus/cli/testing";
import { run } from "../../testing/programs.ts";
import { type Stage, stop } from "../stage.ts";

/** Debian's etcd 3.4 has neither, and restores with etcdctl. */
const NEWER_FLAGS = /^--(feature-gates|watch-progress-notify-interval)=/;

export class Machine {
  readonly #stage: Stage;
  readonly #holder: CaucusProcess;
  readonly #folder: string;
  readonly #pods = new Map<string, CaucusProcess>();
  /** What its shell has been told before each command. */
  readonly profile: string[];

  private constructor(stage: Stage, holder: CaucusProcess, folder: string, profile: string[]) {
    [this.#stage, this.#holder, this.#folder, this.profile] = [stage, holder, folder, profile];
  }

  /** It has the address 10.0.0.ID. The first machine makes the network. */
  static async start(stage: Stage, id: number, first?: Machine): Promise<Machine> {
    const folder = join(stage.folder, `machine-${id}`);
    const bin = join(folder, "bin");
    mkdirSync(bin, { recursive: true });
    const script = (name: string, line: string): void =>
      writeFileSync(join(bin, name), `#!/bin/sh\nexec ${line} "$@"\n`, { mode: 0o755 });
    script("caucus", `"${process.execPath}" "${CAUCUS_BIN}"`);
    script("etcdutl", "etcdctl");
    const setUp = [
      `cd "${folder}"; PATH=$PATH:/usr/sbin:/sbin; mkdir etc lib root`,
      "cp -a /etc/passwd /etc/group /etc/hosts /etc/alternatives /etc/ld.so.cache etc",
      "mount --bind etc /etc; mount --bind lib /var/lib; mount --bind root /root",
      `hostname machine-${id}; ip link set lo up; ip address add 10.0.0.${id}/32 dev lo`,
      // kubeadm demands a default route, and takes its address for that of the machine.
      "ip route replace default via 10.0.0.1 dev lo",
      "echo ready; exec sleep infinity",
    ].join("\n");
    const own = ["--mount", "--uts", "bash", "-ec", setUp];
    const holder = first
      ? stage.start("nsenter", [...first.#entering("--net"), "unshare", ...own])
      : stage.start("unshare", ["--net", ...own]);
    await holder.saw(/ready/);
    const path = [bin, dirname(installed("kubeadm") ?? ""), "$PATH"].join(":");
    return new Machine(stage, holder, folder, [
      `PATH=${path} ID=${id}; unset NODE_EXTRA_CA_CERTS; cd`,
    ]);
  }

  /** Where this process finds a file of that machine's /etc. */
  etc(path: string): string {
    return join(this.#folder, "etc", path);
  }

  /** The last command takes the shell's place, so that it gets the signals. */
  start(command: string): CaucusProcess {
    return this.#stage.start("nsenter", this.#shell(`exec ${command.trim()}`));
  }

  run(commands: string): Promise<string> {
    return run("nsenter", ...this.#shell(commands));
  }

  /** Stands in for the kubelet: stops the programs whose manifests have gone, and starts the commands of new ones. */
  async syncPods(): Promise<ReadonlyMap<string, CaucusProcess>> {
    const manifests = this.etc("kubernetes/manifests");
    const names = readdirSync(manifests);
    for (const [name, pod] of this.#pods) {
      if (names.includes(name)) continue;
      await stop(pod);
      this.#pods.delete(name);
    }
    for (const name of names.filter((each) => !this.#pods.has(each)))
      this.#pods.set(name, this.startPod(join(manifests, name)));
    return this.#pods;
  }

  startPod(manifest: string): CaucusProcess {
    const [, list = ""] =
      /- command:\n((?: {4}- .*\n)+)/.exec(readFileSync(manifest, "utf8")) ?? [];
    const words = Array.from(list.matchAll(/- (.*)/g), ([, word = ""]) => word);
    return this.start(words.filter((word) => !NEWER_FLAGS.test(word)).join(" "));
  }

  #shell(commands: string): string[] {
    const script = [...this.profile, commands].join("\n");
    const entering = this.#entering("--net", "--mount", "--uts");
    return [...entering, "bash", "-ec", script];
  }

  #entering(...namespaces: readonly string[]): string[] {
    return [`--target=${this.#holder.pid}`, ...namespaces];
  }
}
