/** Machines for kubeadm. Each has its own /etc, /var/lib, /root and loopback, and a link only to the others. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { installed } from "@caucus/base/testing";
import { CAUCUS_BIN, type CaucusProcess } from "@caucus/cli/testing";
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

  /** It has the address 10.0.0.ID. The first machine has the bridge. */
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
      // etcd has a disk of its own.
      "mkdir /var/lib/etcd disk disk/lost+found; mount --bind disk /var/lib/etcd",
      `hostname machine-${id}; ip link set lo up`,
      ...(first
        ? [
            `ip link add name lan type veth peer name to-${id} netns ${first.#holder.pid}`,
            `nsenter ${first.#entering("--net").join(" ")} ip link set to-${id} master lan up`,
          ]
        : ["ip link add name lan type bridge"]),
      `ip address add 10.0.0.${id}/24 dev lan; ip link set lan up`,
      // Unless it is told another, kubeadm takes the address of the default route for that of the machine.
      `ip link add name wan type bridge; ip address add 10.9.9.${id}/24 dev wan; ip link set wan up`,
      "ip route add default via 10.9.9.254",
      "echo ready; exec sleep infinity",
    ].join("\n");
    const holder = stage.start("unshare", ["--net", "--mount", "--uts", "bash", "-ec", setUp]);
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

  /** As at a prompt, the shell goes on after a failure, and only the last command decides. */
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
    return [...entering, "bash", "-c", script];
  }

  #entering(...namespaces: readonly string[]): string[] {
    return [`--target=${this.#holder.pid}`, ...namespaces];
  }
}
