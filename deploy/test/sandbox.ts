/** Stands in for a container engine: bubblewrap, and network namespaces joined by a bridge. */
import { readFileSync, writeFileSync } from "node:fs";
import { chown, mkdir, rename, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { formatAddress } from "@caucus/base";
import type { CaucusProcess, ProcessEnd } from "@caucus/cli/testing";
import { run, start } from "@caucus/e2e/testing";
import type { Image } from "./image.ts";

export interface ContainerOptions {
  /** In 10.0.0.0/24 or fd00::/64, and never used before. */
  readonly address: string;
  /** The name of the volume at /data. */
  readonly volume: string;
  /** Where the folder with the file `secret` appears. */
  readonly secretPath: string;
  /** Whether /tmp is writable. Default false. */
  readonly hasTmp?: boolean;
  /** Each as `NAME=value`, in addition to those of the image. */
  readonly variables: readonly string[];
  /** Default: that of the image. */
  readonly command?: readonly string[];
}

export interface Container {
  readonly address: string;
  /** Starts another program with the same files, user, variables and network. */
  exec(...command: readonly string[]): CaucusProcess;
  /** The body of an answer on the health port. */
  get(path: string, host?: string): Promise<string>;
  /** Sends SIGTERM to process 1. */
  stop(): Promise<ProcessEnd>;
}

export class Sandbox implements AsyncDisposable {
  readonly #image: Image;
  readonly #folder: string;
  /** The first holds the bridge, so that the network of the machine stays as it is. */
  readonly #namespaces: string[] = [];
  readonly #processes: CaucusProcess[] = [];

  constructor(image: Image, folder: string) {
    this.#image = image;
    this.#folder = folder;
  }

  async open(secret: string): Promise<void> {
    await this.#makeOwn(this.#folder);
    await mkdir(join(this.#folder, "secret"));
    await this.setSecret(secret);
    await writeFile(join(this.#folder, "host.conf"), "multi on\n");
    this.setNames([]);
    await ip(await this.#addNamespace(), "link add hub up type bridge");
  }

  /** Replaces the file, as editors and `sed -i` do. */
  async setSecret(text: string): Promise<void> {
    await writeFile(join(this.#folder, "edited"), text);
    await rename(join(this.#folder, "edited"), join(this.#folder, "secret/secret"));
  }

  /** Puts a file beside the secret. */
  async addSecretFile(name: string, text: string): Promise<void> {
    await writeFile(join(this.#folder, "secret", name), text);
  }

  /** Stands in for DNS. Each line is an address and its names. */
  setNames(lines: readonly string[]): void {
    writeFileSync(join(this.#folder, "hosts"), ["127.0.0.1 localhost", ...lines, ""].join("\n"));
  }

  async run(options: ContainerOptions): Promise<Container> {
    const { config, root } = this.#image;
    const { address, command = config.Cmd, secretPath, variables, volume } = options;
    const namespace = await this.#connect(address);
    const file = (name: string): string => join(this.#folder, name);
    await this.#makeOwn(file(volume));
    const [user, group] = config.User.split(":");
    const exec = (...argv: readonly string[]): CaucusProcess =>
      start(
        "ip",
        ...["netns", "exec", namespace],
        ...["setpriv", `--reuid=${user}`, `--regid=${group}`, "--clear-groups"],
        ...["bwrap", "--unshare-pid", "--as-pid-1", "--die-with-parent", "--chdir", "/"],
        ...["--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev"],
        ...["--bind", file(volume), "/data"],
        ...(options.hasTmp ? ["--tmpfs", "/tmp"] : []),
        ...["--tmpfs", "/etc", "--tmpfs", "/run", "--ro-bind", file("secret"), secretPath],
        ...["hosts", "host.conf"].flatMap((name) => ["--ro-bind", file(name), `/etc/${name}`]),
        ...["--remount-ro", "/etc", "--remount-ro", "/run"],
        ...["/usr/bin/env", "-i", "HOME=/", ...config.Env, ...variables, ...argv],
      );
    const main = exec(...config.Entrypoint, ...command);
    this.#processes.push(main);
    const stop = (): Promise<ProcessEnd> => {
      const child = readFileSync(`/proc/${main.pid}/task/${main.pid}/children`, "utf8");
      process.kill(Number.parseInt(child, 10), "SIGTERM");
      return main.ended;
    };
    const get = (path: string, host = "127.0.0.1"): Promise<string> =>
      run(
        "ip",
        "netns",
        "exec",
        namespace,
        "curl",
        "-sS",
        "--noproxy",
        "*",
        `${formatAddress({ host, port: 10_100 })}${path}`,
      );
    return { address, exec, get, stop };
  }

  /** What the containers have printed. */
  logs(): string {
    return this.#processes.map((one) => one.printed()).join("---\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const one of this.#processes) await one[Symbol.asyncDispose]();
    for (const name of this.#namespaces) await run("ip", "netns", "delete", name);
  }

  async #makeOwn(folder: string): Promise<void> {
    await mkdir(folder, { recursive: true });
    await chown(folder, Number.parseInt(this.#image.config.User, 10), -1);
  }

  async #addNamespace(): Promise<string> {
    const name = `${basename(this.#folder)}-${this.#namespaces.length}`;
    this.#namespaces.push(name);
    await run("ip", "netns", "add", name);
    return name;
  }

  async #connect(address: string): Promise<string> {
    const [hub = ""] = this.#namespaces;
    const own = await this.#addNamespace();
    const link = `to${address.replaceAll(":", "-")}`;
    await ip(hub, `link add ${link} master hub up type veth peer eth0 netns ${own}`);
    await ip(own, `address add ${address}${address.includes(":") ? "/64 nodad" : "/24"} dev eth0`);
    for (const device of ["eth0", "lo"]) await ip(own, `link set ${device} up`);
    return own;
  }
}

function ip(namespace: string, command: string): Promise<string> {
  return run("ip", "-n", namespace, ...command.split(" "));
}
