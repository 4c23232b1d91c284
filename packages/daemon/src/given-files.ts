/** A node can't start again without the files that it was given, and tools such as cp sync nothing. */
import { open, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { CaucusError, type Logger, shellWord } from "@caucus/base";
import { isPrivate, makeDurable, makePrivate } from "@caucus/base/private-files";
import { type Environment, secretSourceOf } from "@caucus/cli-base";
import { givenOfType, type NodeFlags } from "./options/node-schema.ts";

/** As often as the node reads its secret, certificates and tokens again. */
const POLL_MS = 1_000;
const WRITTEN_BY_NODE = /^(logFile|auditFile)$/;
/** Keys of certificates keep their mode, since their issuer may share them with other programs. */
const HOLDS_SECRET = /^(secret|invitation)File$|TokenFile$/;

/** Makes these files durable, and those with a secret private: now, and after each change. */
export async function keepGivenFiles(
  flags: NodeFlags,
  environment: Environment,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const source = secretSourceOf(flags, environment);
  const secretFile = source?.kind === "file" ? source.path : undefined;
  const files = givenOfType({ ...flags, secretFile }, "path").filter(
    ([field]) => !WRITTEN_BY_NODE.test(field),
  );
  const versions = new Map<string, string>();
  async function keepChanged(): Promise<void> {
    for (const [field, path] of files) {
      // Whoever reads the file says why it can't.
      const found = await stat(path).catch(() => undefined);
      const version = `${found?.ino} ${found?.mtimeMs} ${found?.size}`;
      if (!found?.isFile() || versions.get(field) === version) continue;
      versions.set(field, version);
      await keep(path, HOLDS_SECRET.test(field), logger).catch((thrown: unknown) =>
        logger.error(
          `${path} may not outlast a loss of power: ${CaucusError.from(thrown).message}`,
        ),
      );
    }
    if (!signal.aborted) setTimeout(keepChanged, POLL_MS).unref();
  }
  await keepChanged();
}

async function keep(path: string, holdsSecret: boolean, logger: Logger): Promise<void> {
  const file = await open(path).catch(() => undefined);
  if (file === undefined) return;
  try {
    if (holdsSecret) makePrivate(file.fd);
    if (holdsSecret && !isPrivate(file.fd)) await reportOpen(path, logger);
    await makeDurable(path, () => file.sync());
  } finally {
    await file.close();
  }
}

/** A container sees only the mounted folder, and not those around it, which may keep other users out. */
async function reportOpen(path: string, logger: Logger): Promise<void> {
  const folder = dirname(resolve(path));
  const [own, outer] = await Promise.all([stat(folder), stat(dirname(folder))]);
  const [word, user] = [shellWord(path), process.getuid?.()];
  if (own.dev !== outer.dev)
    logger.info(`${path} is open to every user who can reach what is mounted at ${folder}`);
  else
    logger.warn(
      `${path} is open to every user of this machine, and the node can't change that; run: chown ${user} ${word} && chmod 600 ${word}`,
    );
}
