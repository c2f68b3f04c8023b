import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import {
  readSopsKeyFile,
  dryRunSopsKeyFile,
  writeSopsKeyFile,
  type SopsKeyPlace,
} from "../../components/checkout/sopsKeyFile.ts";
import { ageIdentity } from "../../rehearsal/source/sopsCheckout.ts";
import { watchProcesses, type ProcessWatch } from "../support/leaks/processWatch.ts";
import { locate } from "../../rehearsal/tools/locate.ts";
import { partOf } from "../../rehearsal/tools/toolList.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { LandingCheckout } from "../support/fixtures/landingCheckout.ts";
import { filesWith, encodingsOf, textsWith } from "../../rehearsal/claims/leaks/leakScan.ts";
import { concealedKeys } from "../support/fixtures/concealedKeys.ts";
import { conceal } from "../../components/openbao/keys/concealed.ts";

/** Tests the behaviour of the real sops and age on which the encrypted copy of the keys in Git relies. */

const there = locate(partOf("sops")).found !== undefined;
const FILE = "k8s/openbao/unseal.sops.yaml";
const KEYS = { unsealKey: "canary-0e0123456789abcdef0123456789abcd", rootToken: "s.canary-token-yes" };
const CONCEALED = concealedKeys(KEYS);
const SECRET = { name: "openbao-unseal", unsealKey: "unseal-key", rootToken: "root-token" };

const title = there ? "" : " (SKIPPED: no sops on PATH, and none is built)";
(there ? describe : describe.skip)(`the encrypted key file in Git, with the real sops${title},`, () => {
  let made: LandingCheckout;
  let place: SopsKeyPlace;
  const { identity, recipient } = ageIdentity();
  const saved = { PATH: process.env["PATH"], SOPS_AGE_KEY_FILE: process.env["SOPS_AGE_KEY_FILE"] };

  before(() => {
    process.env["PATH"] = [dirname(toolPath("sops")), saved.PATH ?? ""].join(delimiter);
  });
  beforeEach(async () => {
    made = await LandingCheckout.make();
    place = {
      checkout: made.plan.checkout,
      branch: "openbao-raft",
      file: FILE,
      namespace: "openbao",
      secret: SECRET,
    };
    writeFileSync(join(made.dir, "identity"), `${identity}\n`, { mode: 0o600 });
    hold(true);
    rules(`encrypted_regex: ^(data|stringData)$\n    age: ${recipient}`);
  });
  after(() => {
    for (const [name, value] of Object.entries(saved)) {
      if (value === undefined) delete process.env[name];
      else process.env[name] = value;
    }
  });

  function hold(held: boolean): void {
    process.env["SOPS_AGE_KEY_FILE"] = join(made.dir, held ? "identity" : "none");
    if (!held) writeFileSync(join(made.dir, "none"), `${ageIdentity().identity}\n`, { mode: 0o600 });
  }

  function rules(body: string): void {
    writeFileSync(
      join(made.plan.checkout, ".sops.yaml"),
      `creation_rules:\n  - path_regex: ^k8s/.*\\.yaml$\n    ${body}\n`,
    );
    made.git("add", ".sops.yaml");
    made.commitAll();
  }
  const write = () => writeSopsKeyFile(place, CONCEALED, new Set(), () => Promise.resolve());

  it("is read back unchanged, and sops decrypts it to the Secret that Flux would apply", async () => {
    const seen = await write();
    assert.equal(seen.state, "same");
    assert.deepEqual(seen.recipients, [recipient]);
    const opened = execFileSync("sops", ["decrypt", "--output-type", "json", join(made.plan.checkout, FILE)]);
    assert.deepEqual(JSON.parse(opened.toString()), {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "openbao-unseal", namespace: "openbao" },
      type: "Opaque",
      stringData: { "unseal-key": KEYS.unsealKey, "root-token": KEYS.rootToken },
    });
  });

  it("is reported as different or old if it has other keys, and as unreadable if no age identity decrypts it", async () => {
    await write();
    assert.equal(
      (await readSopsKeyFile(place, { ...CONCEALED, unsealKey: conceal("another") })).state,
      "differs",
    );
    assert.equal(
      (await readSopsKeyFile(place, { ...CONCEALED, unsealKey: conceal("another") }, CONCEALED)).state,
      "old",
    );
    hold(false);
    assert.equal((await readSopsKeyFile(place, CONCEALED)).state, "unreadable");
  });

  it("is refused if one unencrypted character was changed, because sops checks its MAC", async () => {
    await write();
    const file = join(made.plan.checkout, FILE);
    const text = readFileSync(file, "utf8").replace("namespace: openbao", "namespace: openbaz");
    writeFileSync(file, text);
    made.commitAll();
    // Only a MAC over the whole file covers the unencrypted fields.
    await assert.rejects(readSopsKeyFile(place, CONCEALED), /sops decrypt ended with (51|1) /);
  });

  it("is not written if the creation rule would leave the keys unencrypted, or if no rule matches its path", async () => {
    rules(`encrypted_regex: ^data$\n    age: ${recipient}`);
    await assert.rejects(write(), /key "unseal-key" not encrypted/);
    await assert.rejects(
      dryRunSopsKeyFile({ ...place, file: "elsewhere/key.yaml" }),
      /sops encrypt ended with/,
    );
    assert.equal(made.git("status", "--porcelain"), "");
  });

  it("is written without exposing the keys in any file, argument or environment variable (sampled while sops runs)", async () => {
    const secrets = Object.values(KEYS).flatMap(encodingsOf);
    const watch: ProcessWatch = watchProcesses(process.pid, { everyMs: 2 });
    await write();
    const seen = await watch.stop();
    assert.ok(
      seen.some(({ text }) => text.includes(" encrypt ")),
      "no sops was seen",
    );
    assert.deepEqual(textsWith(secrets, seen), []);
    assert.deepEqual(filesWith(secrets, [made.dir]), []);
  });
});
