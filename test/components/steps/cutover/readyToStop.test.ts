import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { V1Job, V1StatefulSet } from "@kubernetes/client-node";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { keyFacts } from "../../../../components/server/snapshotFile.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { JOBS, RAFT_VALUES, StepFixture, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { jobsEnd } from "../../../support/fakes/jobsEnd.ts";
import { packed, SNAPSHOT_KEY, snapshotParts } from "../../../support/fixtures/snapshotFile.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { printed } from "../../../support/printed.ts";
import { concealedKeys } from "../../../support/fixtures/concealedKeys.ts";
import { conceal } from "../../../../components/openbao/keys/concealed.ts";

const KEYS = { unsealKey: SNAPSHOT_KEY.toString("base64"), rootToken: "token" };

describe("step stop, before a restore or a reseed,", () => {
  const folder = tempFolder("ready-to-stop");
  let jobVolumes: (string | undefined)[] = [];

  interface Case {
    readonly method?: "restore" | "restore-file" | "reseed";
    readonly file?: string;
    readonly seconds?: number;
    readonly listener?: string;
    readonly key?: string;
    readonly tools?: number;
    /** The path of the Raft store. Its volume is mounted at /openbao/data. */
    readonly store?: string;
  }

  /** Runs step stop. Returns the message of its refusal, if any, and whether it stopped the server. */
  async function stopping(one: Case): Promise<{ why: string; stopped: boolean }> {
    jobVolumes = [];
    const { method = "restore", file = join(folder, "source.snap"), seconds = 1, tools = 0 } = one;
    const bytes = packed(snapshotParts());
    writeFileSync(join(folder, "source.snap"), bytes);
    const fixture = jobsEnd(new StepFixture("stop"), tools, { tool: "find" })
      .onRaft()
      .release(RAFT_VALUES, true);
    const text = `listener "tcp" { address = "[::]:8200" ${one.listener ?? ""} }
storage "raft" { path = "${one.store ?? "/openbao/data/"}" }`;
    const set = fixture.kube.peek<V1StatefulSet & KubeObject>(STATEFUL_SET)!;
    set.spec!.template.spec!.containers[0]!.volumeMounts = [{ name: "data", mountPath: "/openbao/data" }];
    fixture.kube.put(STATEFUL_SET, { ...set });
    fixture.serverConfig(text);
    const sha256 = createHash("sha256").update(bytes).digest("hex");
    const proof = { ...keyFacts(conceal(KEYS.unsealKey), sha256), keyCopy: "openbao-unseal-kept-1" };
    await fixture.done("snapshot", { file, sha256, seconds, nodeId: "openbao-0", ...proof });
    let stopped = false;
    fixture.kube.onWrite(({ path, body }) => {
      stopped ||= path.endsWith("/scale");
      if (path !== JOBS) return;
      const { volumes = [] } = (body as V1Job).spec?.template.spec ?? {};
      jobVolumes.push(...volumes.map((volume) => volume.persistentVolumeClaim?.claimName));
    });
    const snapshot = { file, from: method === "restore" ? "source" : "file", maxAgeHours: 24 } as const;
    const keys = () => Promise.resolve(concealedKeys({ ...KEYS, unsealKey: one.key ?? KEYS.unsealKey }));
    const why = await stop.act({ ...fixture.on(method, { snapshot }), keys }).then(() => "", printed);
    return { why, stopped };
  }

  for (const method of ["restore", "restore-file", "reseed"] as const)
    it(`stops the server if all its checks pass with migration method ${method}`, async () =>
      assert.deepEqual(await stopping({ method }), { why: "", stopped: true }));

  it("runs its checks in Jobs that do not mount the data volume, which may be ReadWriteOncePod (F37)", async () => {
    await stopping({ method: "reseed" });
    assert.deepEqual(new Set(jobVolumes), new Set([undefined]));
  });

  const refused: [title: string, one: Case, says: RegExp][] = [
    [
      "the unseal key has changed since stage backup (F26)",
      { key: "0d".repeat(32) },
      /\[F26\]\n.*from its backup copy:\n {2}kubectl --context eu -n openbao get secret openbao-unseal-kept-1 [^]*Move ".*source\.snap" away, and repeat stage backup/,
    ],
    [
      "the unseal key has changed and does not decrypt the existing snapshot file (F26)",
      { method: "restore-file", key: "0d".repeat(32) },
      /\[F26\]\n[^]*rekeyed since then, .*\nSet openbao-migration:snapshot\.file to a snapshot that was taken with the new keys/,
    ],
    [
      "the image lacks a tool that the Jobs of a restore need (I18)",
      { tools: 29 },
      /lacks a tool.*find.*\[F82\]$/,
    ],
    [
      "the Raft store is in a subfolder of the volume, where it would be neither copied nor moved aside (I18)",
      { store: "/openbao/data/store" },
      /is in "\/openbao\/data\/store", but must be at the root of the data volume, "\/openbao\/data".*\[I18\]\n[^]*openbao-migration:carry none$/,
    ],
    [
      "the image lacks a tool that the Jobs of a reseed need (I18)",
      { tools: 29, method: "reseed" },
      /\[F82\]$/,
    ],
    [
      "the snapshot's folder is not writable (F65)",
      { file: "/nowhere/source.snap" },
      /no file can be written in the folder "\/nowhere".*\[F65\]$/,
    ],
    [
      "the snapshot file to restore is not on this machine (F28)",
      { method: "restore-file", file: "/nowhere/source.snap" },
      /there is no snapshot at "\/nowhere\/source\.snap" on this machine\..*\[F85\]$/,
    ],
    [
      "uploading the snapshot would take longer than the listener's read timeout (F14)",
      { seconds: 40 },
      /took 40 s to download.* after 30 s.*\[F14\]\n.*http_read_timeout = "3m"[^]* edit configmap openbao-config\n[^]*delete pod openbao-0$/,
    ],
  ];
  for (const [title, one, says] of refused)
    it(`refuses and leaves the server running if ${title}`, async () => {
      const { why, stopped } = await stopping(one);
      assert.match(why, says);
      assert.equal(stopped, false);
    });

  for (const timeout of ['"1m20s"', "80"])
    it(`accepts a snapshot that takes 40 seconds to transfer if the listener's http_read_timeout is ${timeout} (F14)`, async () =>
      assert.equal((await stopping({ seconds: 40, listener: `http_read_timeout = ${timeout}` })).why, ""));
});
