import assert from "node:assert/strict";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import { type Api, createApi } from "./api.ts";
import { withGossip } from "./gossip-api.ts";
import { assertSomeSucceed, testRandomRequests } from "./openapi-property.ts";

test("H20: the document is valid OpenAPI 3.1 by another's judgement", async () => {
  await assertValid(await createApi());
  await withGossip(["n1"], async (api) => assertValid(api as Api));
});

async function assertValid(api: Api): Promise<void> {
  const validator = new Validator();
  const document = (await api.get("/spec")).json();
  const { errors, valid } = await validator.validate(document);
  assert.ok(valid, JSON.stringify(errors));
  assert.equal(validator.version, "3.1");
}

test("H20: the requests made up for an operation include some that succeed", assertSomeSucceed);

testRandomRequests(6);
