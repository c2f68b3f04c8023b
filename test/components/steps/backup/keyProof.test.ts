import assert from "node:assert/strict";
import { readJournal } from "../../../../components/cluster/journal.ts";
import { readKeySecret } from "../../../../components/openbao/keys/keySecret.ts";
import { provenKey } from "../../../../components/server/unseal/provenKey.ts";
import { buildJob } from "../../../../components/jobs/nodeJob.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { keyProof } from "../../../../components/steps/backup/keyProof.ts";
import { keyProofJob } from "../../../../components/jobs/stepJobs.ts";
import { podOfJob } from "../../../support/fakes/jobsEnd.ts";
import { provesKeys } from "../../../support/fakes/keyProofJobs.ts";
import { sealedStore } from "../../../support/fixtures/sealedStore.ts";
import {
  STEP_KEY,
  StepFixture,
  JOBS,
  STATEFUL_SET,
  KEY_SECRET,
} from "../../../support/fixtures/stepContext.ts";
import { refuses } from "../../../support/refuses.ts";
import { keySecretOf } from "../../../support/fixtures/emptyStoreFixture.ts";
import { printed } from "../../../support/printed.ts";
import { resultOf } from "../../../../components/run/state/readState.ts";

const JOB = `${JOBS}/openbao-raft-key-proof`;

describe("step key-proof (hazard F24)", () => {
  const held = () => sealedStore({ unsealKey: Buffer.from(STEP_KEY, "hex") });

  it("proves that the unseal key opens the store, and records its fingerprint but not the key", async () => {
    const fixture = new StepFixture("key-proof");
    provesKeys(fixture, held());
    const { result, observed } = await fixture.run(keyProof);
    assert.equal(result, "done");
    assert.match(String(observed["fingerprint"]), /^[0-9a-f]{32}$/);
    assert.ok(!JSON.stringify(await readJournal(fixture.kube, "openbao")).includes(STEP_KEY));
    assert.equal(fixture.kube.peek(JOB), undefined, "the Job's message goes with the Job");
  });

  it("assembles a long keyring from the results of several Jobs", async () => {
    const fixture = new StepFixture("key-proof");
    const count = provesKeys(fixture, held(), 200);
    await fixture.run(keyProof);
    assert.ok(count.seen > 2, `${count.seen} slices`);
    // The first slice's Job reports this size, from which the limit for an entry is derived (hazard I13).
    assert.equal((await resultOf(fixture.context, "key-proof"))?.observed["largest"], 2_000_000);
  });

  it("refuses the key of another store before the server is stopped, and removes the Job", async () => {
    const fixture = new StepFixture("key-proof");
    provesKeys(fixture, sealedStore());
    const error = await refuses(fixture.run(keyProof), "F24");
    assert.match(
      error.message,
      /does not unseal this store.*openbao-0 before that, because you could not unseal it/,
    );
    assert.ok(!error.message.includes(STEP_KEY));
    assert.equal(fixture.kube.peek(JOB), undefined);
    assert.equal(await resultOf(fixture.context, "key-proof"), undefined);
  });

  it("is already done for a key that it has proven, and runs again if the key has changed (hazard F26)", async () => {
    const fixture = await new StepFixture("key-proof").provenKey();
    const count = provesKeys(fixture, held());
    assert.equal((await fixture.run(keyProof)).result, "already-done");
    assert.equal(count.seen, 0);
    await fixture.provenKey("0d".repeat(32));
    assert.equal((await fixture.run(keyProof)).result, "done");
  });

  it("proves the key again in stage cutover, because the store may have been rekeyed since stage backup", async () => {
    const fixture = await new StepFixture("key-proof-cutover").provenKey();
    const count = provesKeys(fixture, sealedStore());
    await assert.rejects(fixture.run(keyProof), /does not unseal this store/);
    assert.equal(count.seen, 1);
  });

  it("fails if the keyring changes during each of three attempts to read it", async () => {
    const fixture = new StepFixture("key-proof");
    provesKeys(fixture, sealedStore());
    // Each Job reports a different digest than the previous one.
    let turn = 0;
    fixture.kube.onWrite(({ verb, path }) => {
      if (verb !== "create" || path !== JOBS) return;
      podOfJob(fixture.kube, "openbao-raft-key-proof", { exitCode: 0, message: changed(turn++) });
    });
    await assert.rejects(fixture.run(keyProof), /changed its keyring during each of three reads/);
  });

  it("uses the copy timeout only for the Job that fetches the first part of the keyring, because that Job reads every entry (hazard F20)", () => {
    const jobs = [0, 3000].map((offset) =>
      keyProofJob({ podTimeoutSeconds: 300, copyTimeoutSeconds: 3600 }, offset),
    );
    assert.deepEqual(
      jobs.map((job) => job.timeoutSeconds),
      [3600, 300],
    );
  });

  it("mounts the data volume read-only, and does not mount the ServiceAccount token", () => {
    const fixture = new StepFixture("key-proof");
    const set = fixture.kube.peek(STATEFUL_SET)!;
    const spec = buildJob(set as never, {
      name: "j",
      script: "keyProof.sh",
      readOnly: true,
      timeoutSeconds: 1,
    }).spec!.template.spec!;
    assert.equal(spec.containers[0]!.volumeMounts!.find((one) => one.name === "data")!.readOnly, true);
    assert.equal(spec.automountServiceAccountToken, false);
  });

  describe("makes a copy of the key Secret (hazard F26), which", () => {
    const SECRETS = "/api/v1/namespaces/openbao/secrets";

    /** The keys come from the Secret, as in a real run. */
    function withSecret(fixture: StepFixture): AnyContext {
      fixture.kube.put(KEY_SECRET, keySecretOf(STEP_KEY, "test-token"));
      const { input } = fixture.context;
      return { ...fixture.context, keys: () => readKeySecret(fixture.kube, "openbao", input.keySecret) };
    }

    it("is created as an immutable Secret once the key is proven, and is named in the printed command that restores the keys if a placeholder overwrites them (devantler-tech/platform#1979)", async () => {
      const fixture = new StepFixture("key-proof");
      provesKeys(fixture, held());
      const ctx = withSecret(fixture);
      const copy = String((await runPhases(keyProof, ctx)).observed["keyCopy"]);
      const kept = fixture.kube.peek<{ immutable: boolean; data: object }>(`${SECRETS}/${copy}`)!;
      assert.equal(kept.immutable, true);
      await provenKey(ctx);

      fixture.kube.put(KEY_SECRET, keySecretOf("REPLACE_AFTER_INIT", "REPLACE_AFTER_INIT"));
      await assert.rejects(provenKey(ctx), (error: Error) =>
        printed(error).includes(
          `from its backup copy:\n  kubectl --context eu -n openbao get secret ${copy} -o 'jsonpath=data: {.data}' |`,
        ),
      );
      fixture.kube.put(KEY_SECRET, { data: kept.data });
      await provenKey(ctx);
    });

    it("has no label, annotation or owner of Helm or Flux, so that it survives an uninstall of the release (F54)", async () => {
      const fixture = new StepFixture("key-proof");
      provesKeys(fixture, held());
      const ctx = withSecret(fixture);
      await fixture.kube.mergePatch(KEY_SECRET, {
        metadata: {
          labels: { "app.kubernetes.io/managed-by": "Helm", "kustomize.toolkit.fluxcd.io/name": "infra" },
          annotations: { "meta.helm.sh/release-name": "openbao" },
          ownerReferences: [{ kind: "HelmRelease", name: "openbao" }],
        },
      });
      const copy = String((await runPhases(keyProof, ctx)).observed["keyCopy"]);
      const { metadata } = fixture.kube.peek<{ metadata: object }>(`${SECRETS}/${copy}`)!;
      assert.doesNotMatch(JSON.stringify(metadata), /helm|flux|owner/i);
    });

    it("is not made, and the step fails, if the key Secret changes while its key is being tested", async () => {
      const fixture = new StepFixture("key-proof");
      provesKeys(fixture, held());
      const ctx = withSecret(fixture);
      fixture.kube.onWrite(({ verb, path }) => {
        if (verb === "create" && path === JOBS)
          fixture.kube.put(KEY_SECRET, keySecretOf("0d".repeat(32), "theirs"));
      });
      await assert.rejects(runPhases(keyProof, ctx), /was changed while its key was being tested.*\[F26\]$/);
      assert.equal(await resultOf(ctx, "key-proof"), undefined);
    });
  });
});

function changed(turn: number): string {
  return JSON.stringify({ total: 1000, digest: `digest ${turn}`, slice: "A".repeat(300) });
}
