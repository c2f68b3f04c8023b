import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { parseConfig } from "../../../../../config.ts";
import { readRehearsal } from "../../../../../components/gate/read/backup/readRehearsal.ts";
import { evidence } from "../../../../support/fixtures/evidenceBuilder.ts";
import { tempFolder } from "../../../../support/tempFolder.ts";

const RECENT = "2026-11-24T08:30:00.000Z";

describe("reading the rehearsal's evidence", () => {
  const outputs = new Map<string, unknown>();
  const asStack = (stack: string) =>
    pulumi.runtime.setMocks(
      {
        newResource: ({ name, inputs }) => ({ id: name, state: inputs as object }),
        call: ({ token, inputs }) => {
          assert.equal(token, "pulumi:pulumi:readStackOutputs");
          const name = String((inputs as { name: unknown }).name);
          // The SDK takes the message of a gRPC error from its details.
          if (!outputs.has(name)) throw Object.assign(new Error(), { details: `unknown stack "${name}"` });
          return { name, outputs: outputs.get(name), secretOutputNames: [] };
        },
      },
      "openbao-migration",
      stack,
      false,
    );

  before(() => {
    outputs.set("o/openbao-migration/dev", { evidence: evidence(RECENT) });
    outputs.set("empty", { stage: "land" });
  });

  const ask = (stack?: string, folder = tempFolder("project")) =>
    readRehearsal({ throwAway: false, ...(stack !== undefined && { stack }) }, folder);

  it("is skipped only with rehearsal.throwAway, and never because of the stack's name (F64)", async () => {
    for (const name of ["dev", "prod"]) {
      await asStack(name);
      assert.deepEqual(await ask(), { fault: `there is no rehearsal.${name}.evidence.json` });
      assert.equal(await readRehearsal({ throwAway: true }), undefined);
    }
  });

  it("mentions a missing stack only if the user has chosen its name", async () => {
    await asStack("prod");
    assert.deepEqual(await ask("organization/openbao-migration/dev"), await ask());
    assert.match(JSON.stringify(await ask("organization/openbao-migration/lab")), /does not exist/);
  });

  it("returns the evidence that the rehearsal's stack exports", async () => {
    await asStack("prod");
    const view = await ask("o/openbao-migration/dev");
    assert.deepEqual(view, { stack: "o/openbao-migration/dev", evidence: evidence(RECENT) });
  });

  it("uses the evidence file of rehearse --like, and prefers the newer of that file and the stack's evidence", async () => {
    await asStack("prod");
    const [folder, file] = [tempFolder("project"), "rehearsal.prod.evidence.json"];
    const older = evidence("2026-11-24T08:00:00.000Z");
    writeFileSync(join(folder, file), JSON.stringify(older));
    for (const stack of [undefined, "gone"])
      assert.deepEqual(await ask(stack, folder), { file, evidence: older });
    assert.ok("stack" in (await ask("o/openbao-migration/dev", folder))!);
    writeFileSync(join(folder, file), JSON.stringify(evidence("2026-11-24T08:45:00.000Z")));
    assert.ok("file" in (await ask("o/openbao-migration/dev", folder))!);
  });

  it("rejects the evidence file of another stack, and a file that was edited or truncated (F64)", async () => {
    await asStack("prod");
    const folder = tempFolder("project");
    const text = JSON.stringify(evidence(RECENT));
    const faultWith = async (stack: string, content: string) => {
      writeFileSync(join(folder, `rehearsal.${stack}.evidence.json`), content);
      return ((await ask(undefined, folder)) as { fault: string }).fault;
    };
    assert.match(await faultWith("other", text), /^there is no/);
    assert.match(await faultWith("prod", text.replace("TLS off", "TLS on")), /does not match its digest/);
    assert.match(await faultWith("prod", text.slice(0, 99)), /cannot be read as JSON/);
  });

  it("returns the reason, and does not throw, if the stack is missing or exports no evidence", async () => {
    await asStack("prod");
    const fault = async (stack: string) => ((await ask(stack)) as { fault: string }).fault;
    assert.match(await fault("gone"), /^there is no \S+\. Stack gone: the stack's outputs cannot be read: ./);
    assert.match(await fault("empty"), /exports no evidence/);
  });

  it("finds the stack by its bare name in an old Pulumi backend that has no folders for projects", async () => {
    await asStack("prod");
    outputs.set("old", { evidence: evidence(RECENT) });
    const view = await ask("organization/openbao-migration/old");
    assert.deepEqual(view, { stack: "organization/openbao-migration/old", evidence: evidence(RECENT) });
    // For another organization or project, the bare name may belong to a different stack.
    for (const stack of ["o/openbao-migration/old", "organization/other/old"]) {
      const { fault } = (await ask(stack)) as { fault: string };
      assert.match(fault, /the stack's name is "old" alone: set that, or upgrade the backend's state$/);
    }
  });

  it("refuses a stack that names itself as its rehearsal (F64)", async () => {
    await asStack("prod");
    const view = async (stack: string) => (await ask(stack)) as { fault: string };
    assert.match((await view("prod")).fault, /this stack itself/);
    assert.match((await view("organization/openbao-migration/prod")).fault, /this stack itself/);
    assert.match((await view("organization/other/prod")).fault, /cannot be read/);
  });
});

describe("the config key rehearsal", () => {
  it("accepts a plain or fully qualified stack name, and rejects bad names, bad ages and a stack with throwAway", () => {
    for (const stack of ["dev", "org/openbao-migration/dev", "a.b_c-d"])
      assert.equal(parseConfig({ stage: "network", rehearsal: { stack } }).ok, true, stack);
    for (const stack of ["", "-dev", "a b", "../dev", "a/b/c/d", "x\ny", "$(id)"])
      assert.equal(parseConfig({ stage: "network", rehearsal: { stack } }).ok, false, stack);
    const both = parseConfig({ stage: "network", rehearsal: { stack: "dev", throwAway: true } });
    assert.deepEqual(
      both.ok ||
        both.findings.map(({ key, expected }) => [
          key,
          /either the rehearsal itself, or names/.test(expected),
        ]),
      [["openbao-migration:rehearsal.throwAway", true]],
    );
    for (const maxAgeHours of [0, 8761, 1.5])
      assert.equal(parseConfig({ stage: "network", rehearsal: { maxAgeHours } }).ok, false);
  });
});
