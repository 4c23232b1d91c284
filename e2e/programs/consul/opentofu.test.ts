import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import { START_MS_MAX, withPrograms } from "../stage.ts";
import { MODES, startAsConsul } from "./consul-stage.ts";

const CONFIGURATION = `terraform {
  backend "consul" { path = "tf/state" }
}
variable "command" { default = "true" }
resource "terraform_data" "text" { input = file("text") }
resource "terraform_data" "command" {
  triggers_replace = var.command
  provisioner "local-exec" { command = var.command }
}`;

for (const mode of MODES) {
  test(
    `OpenTofu locks and saves its state, also a large one, ${mode}`,
    withPrograms(["tofu"], async (stage) => {
      const { environment, get } = await startAsConsul(stage, mode, "read,write,delete=tf/*");
      const start = (...argv: string[]) =>
        stage.start("tofu", [`-chdir=${stage.folder}`, ...argv], {
          ...environment,
          TF_CLI_ARGS: "-no-color",
        });
      const tofu = async (code: number, ...argv: string[]): Promise<string> => {
        const run = start(...argv);
        assert.equal((await run.ended).code, code, run.printed().slice(-2_000));
        return run.printed();
      };
      await stage.write("main.tf", CONFIGURATION);
      await stage.write("text", "small");
      await tofu(0, "init");
      await tofu(0, "apply", "-auto-approve");

      // The command lasts for as long as the process that has started it.
      const wait = "-var=command=echo waiting now; while kill -0 $PPID; do sleep 0.1; done";
      const first = start("apply", "-auto-approve", wait);
      await eventually("the first has the lock", () => /: waiting now/.test(first.printed()));
      const refusal = await tofu(1, "apply", "-auto-approve");
      const [, id = ""] = /Error acquiring the state lock.*ID: +(\S+)/s.exec(refusal) ?? [];
      first.child.kill("SIGKILL");
      await tofu(0, "force-unlock", "-force", id);
      assert.deepEqual(await get(`session/info/${id}`), []);

      const text = randomBytes(600_000).toString("hex");
      await stage.write("text", text);
      await eventually(
        "the lock delay has passed",
        () => tofu(0, "apply", "-auto-approve", "-concise"),
        START_MS_MAX,
      );
      const state = await tofu(0, "state", "pull");
      assert.ok(state.includes(text) && state.length > 1.5 * 2 ** 20, `${state.length} bytes`);
    }),
  );
}
