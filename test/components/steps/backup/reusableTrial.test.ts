import assert from "node:assert/strict";
import { reusableTrial, setupDigest } from "../../../../components/steps/backup/reusableTrial.ts";
import { STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";

type Fields = Record<string, unknown>;

interface Case {
  readonly trial?: Fields;
  readonly proof?: Fields;
  readonly setup?: string | undefined;
  readonly entries?: number;
  readonly bytes?: number;
  readonly minutesLater?: number;
  readonly unseal?: "people" | "secret";
}

const STORE = { store: "s", mounts: "m", version: "2.4.0" };
const PEOPLE = { trial: { opener: "people" }, proof: { opener: "people" }, unseal: "people" } as const;

async function counts(given: Case): Promise<boolean> {
  const { trial, proof, entries = 10_000, bytes = 1000, minutesLater = 0, unseal = "secret" } = given;
  const fixture = new StepFixture("trial-cutover");
  await fixture.done("file-copy", { bytes });
  await fixture.done("trial", { ...STORE, setup: "a", ...trial });
  await fixture.done("inventory-cutover", { entries });
  const { now } = Date;
  Date.now = () => now() + minutesLater * 60_000;
  try {
    // Reusing the trial does not reset its age.
    await fixture.done("trial-cutover", { ...STORE, setup: "a", ...trial, reused: true });
    await fixture.done("key-proof-cutover", { ...STORE, ...proof });
    return (
      (await reusableTrial(fixture.with({ unseal }), "setup" in given ? given.setup : "a")) !== undefined
    );
  } finally {
    Date.now = now;
  }
}

describe("the last trial migration (F23)", () => {
  const COUNTS: Record<string, Case> = {
    "for the same small store within an hour": { minutesLater: 59 },
    "for a large store within an hour": { entries: 10_001, bytes: 33 * 1024 ** 2 },
    "at any age and store size if key holders unseal": { ...PEOPLE, minutesLater: 6000, entries: 100_000 },
    "if key holders unseal, even though an earlier release ran it": {
      ...PEOPLE,
      trial: { opener: "people", setup: undefined },
    },
    "if key holders unseal and the values for Raft are already applied": { ...PEOPLE, setup: undefined },
  };
  const REPEATED: Record<string, Case> = {
    "the root key has changed": { proof: { store: "other" } },
    "the keyring was rotated": { trial: { terms: 1 }, proof: { terms: 2 } },
    "the mounts or namespaces have changed": { proof: { mounts: "other" } },
    "the OpenBao version has changed": { proof: { version: "2.6.2" } },
    "the config has changed": { setup: "b" },
    "the config has changed, even though key holders unseal": { ...PEOPLE, setup: "b" },
    "the unseal method has changed": { proof: { opener: "people" }, unseal: "people" },
    "the server uses auto-unseal": { trial: { opener: "itself" }, proof: { opener: "itself" } },
    "an earlier release recorded it": { trial: { store: undefined, version: undefined, setup: undefined } },
    "it is more than an hour old": { minutesLater: 61 },
  };
  for (const [when, given] of Object.entries(COUNTS))
    it(`is reused ${when}`, async () => assert.equal(await counts(given), true));
  for (const [why, given] of Object.entries(REPEATED))
    it(`is repeated if ${why}`, async () => assert.equal(await counts(given), false));
});

describe("the digest of the server's setup (setupDigest)", () => {
  it("changes with the config and with the pod template, and is absent on Raft", async () => {
    const fixture = new StepFixture("trial").rendered("file");
    const digest = () => setupDigest(fixture.context);
    const seen = [await digest(), await digest()];
    fixture.serverConfig('storage "file" { path = "/openbao/data" }\nui = true');
    seen.push(await digest());
    fixture.kube.put(STATEFUL_SET, { spec: { template: { spec: { containers: [{ image: "other" }] } } } });
    seen.push(await digest());
    assert.deepEqual([seen[0] === seen[1], new Set(seen).size], [true, 3]);
    fixture.rendered("raft");
    assert.equal(await digest(), undefined);
  });
});
