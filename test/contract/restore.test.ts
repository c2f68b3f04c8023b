import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sealStatus, unseal } from "../../components/openbao/openBaoStatus.ts";
import { loopbackConfig } from "../../components/openbao/config/loopbackConfig.ts";
import { readSnapshot, SnapshotProblem } from "../../components/openbao/snapshot/readSnapshot.ts";
import { assertKeyDecryptsSnapshot } from "../../components/openbao/snapshot/snapshotKey.ts";
import { saveSnapshot } from "../../components/openbao/snapshot/snapshotTransfer.ts";
import { runPhases } from "../../components/steps/runStep.ts";
import type { AnyContext } from "../../components/run/step.ts";
import { restore } from "../../components/steps/cutover/restore.ts";
import { base64, EmptyStoreFixture } from "../support/fixtures/emptyStoreFixture.ts";
import { KEY_SECRET } from "../support/fixtures/stepContext.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, PLAIN, RealBao, type Keys } from "../support/realServer/realBao.ts";

const AUDITED = (log: string) => `${PLAIN}
audit "file" {
  type = "file"
  path = "file/"
  options {
    file_path = "${log}"
  }
}
`;

/**
 * Tests on a real OpenBao, on loopback, what the fake server and the snapshot reader assume about a restore.
 */
describe("snapshots and restore on the real OpenBao", () => {
  const folder = mkdtempSync(join(tmpdir(), "restore-contract-"));
  const source = new RealBao(join(folder, "source"));
  const target = new RealBao(join(folder, "target"));
  const file = join(folder, "source.snap");
  const log = join(folder, "audit.log");
  let keys: Keys;
  let clusterId: string | undefined;

  before(async () => {
    await ensureBao();
    await source.start(AUDITED(log));
    keys = await initialised(source);
    const call = (path: string, body: object) =>
      source.bao.request("POST", `/v1/${path}`, { token: keys.token, body });
    await call("sys/mounts/kv1", { type: "kv" });
    for (let i = 0; i < 50; i++) await call(`kv1/entry-${i}`, { value: `value-${i}` });
    clusterId = (await sealStatus(source.bao)).clusterId;
  });

  after(async () => {
    await source.stop();
    await target.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("a running server holds a file lock on vault.db, by which the Jobs detect that it runs (F22)", () => {
    const lock = () => spawnSync("flock", ["-n", join(source.data, "vault.db"), "true"]).status;
    assert.equal(lock(), 1);
  });

  it("a snapshot is saved completely, with mode 0600, and the unseal key decrypts it", async () => {
    const facts = await saveSnapshot(source.bao, keys.token, file, 60_000);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(facts.nodes, ["openbao-0"]);
    assert.ok(Math.abs(Date.parse(facts.createdAt) - Date.now()) < 120_000);
    assertKeyDecryptsSnapshot(facts, keys.key);
    assertKeyDecryptsSnapshot(facts, Buffer.from(keys.key, "base64").toString("hex"));
  });

  it("saving a snapshot does not overwrite an existing file", async () => {
    const before = readFileSync(file);
    await assert.rejects(saveSnapshot(source.bao, keys.token, file, 60_000), /EEXIST/);
    assert.deepEqual(readFileSync(file), before);
  });

  it("saving a snapshot with an invalid token fails, and leaves no file (I23)", async () => {
    const other = join(folder, "other.snap");
    await assert.rejects(saveSnapshot(source.bao, "s.wrong", other, 60_000), SnapshotProblem);
    assert.throws(() => statSync(other), /ENOENT/);
    assert.throws(() => statSync(`${other}.partial`), /ENOENT/);
  });

  it("a real snapshot is refused if it is truncated at any sixteenth of its length (F28)", async () => {
    const whole = readFileSync(file);
    const cut = join(folder, "cut.snap");
    for (let part = 0; part < 16; part++) {
      writeFileSync(cut, whole.subarray(0, Math.floor((whole.length * part) / 16)));
      await assert.rejects(readSnapshot(cut), SnapshotProblem);
    }
  });

  it("a server on a copy of the stopped store starts on loopback with its audit device, and has the last write (F23)", async () => {
    const last = { token: keys.token, body: { value: "the last" } };
    await source.bao.request("POST", "/v1/kv1/last", last);
    await source.stop();
    const copy = new RealBao(join(folder, "copy"));
    cpSync(source.data, copy.data, { recursive: true });
    const config = loopbackConfig(AUDITED(log), {
      path: copy.data,
      nodeId: "openbao-0",
      address: "openbao-0.openbao-internal:8201",
    });
    try {
      await copy.start(
        config.replaceAll(":8200", ":PORT").replaceAll('127.0.0.1:8201"', '127.0.0.1:CLUSTER_PORT"'),
      );
      await unseal(copy.bao, keys.key);
      await copy.active();
      const read = await copy.bao.request("GET", "/v1/kv1/last", { token: keys.token });
      assert.deepEqual((read.body as { data: object }).data, { value: "the last" });
      const devices = await copy.bao.request("GET", "/v1/sys/audit", { token: keys.token });
      assert.deepEqual(Object.keys((devices.body as { data: object }).data), ["file/"]);
      rmSync(file);
      assertKeyDecryptsSnapshot(await saveSnapshot(copy.bao, keys.token, file, 60_000), keys.key);
    } finally {
      await copy.stop();
    }
  });

  it("step restore gives a store that the stored key unseals, with the source's content and cluster id", async () => {
    await target.start(AUDITED(log));
    const empty = new EmptyStoreFixture("restore");
    empty.kube.put(KEY_SECRET, {
      data: { "unseal-key": base64(keys.key), "root-token": base64(keys.token) },
    });
    const facts = await readSnapshot(file);
    await empty.done("set-aside");
    await empty.done("inventory-cutover", { clusterId });
    await empty.done("final-snapshot", { file, sha256: facts.sha256 });
    const input = { ...empty.context.input, podTimeoutSeconds: 60, copyTimeoutSeconds: 60 };
    const context: AnyContext = { ...empty.context, input, bao: () => target.bao };
    const { observed } = await runPhases(restore, context);
    assert.equal(observed["clusterId"], clusterId);
    const read = await target.bao.request("GET", "/v1/kv1/last", { token: keys.token });
    assert.deepEqual((read.body as { data: object }).data, { value: "the last" });
    assert.equal((await runPhases(restore, context)).result, "already-done");
  });

  it("the stored key also unseals the restored store after a restart (H1)", async () => {
    await target.stop();
    await target.start(AUDITED(log));
    await unseal(target.bao, keys.key);
    await target.active();
    assert.equal((await sealStatus(target.bao)).clusterId, clusterId);
  });
});
