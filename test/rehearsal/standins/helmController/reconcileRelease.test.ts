import assert from "node:assert/strict";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot";
import { valuesDigest } from "../../../../rehearsal/standins/helmController/composeValues";
import { findCondition, setCondition } from "../../../../rehearsal/standins/helmController/conditions";
import {
  finalizer,
  type HelmRelease,
  type HelmReleaseSpec,
  type HelmReleaseStatus,
} from "../../../../rehearsal/standins/helmController/helmRelease";
import { reconcileRelease } from "../../../../rehearsal/standins/helmController/reconcileRelease";
import type { Tools } from "../../../../rehearsal/standins/helmController/releasePass";
import { encodeRelease, snapshotOf } from "../../../../rehearsal/standins/helmController/releaseStorage";

const namespace = "vault";
const stored = {
  name: "openbao",
  namespace,
  version: 1,
  info: {
    status: "deployed",
    first_deployed: "2026-01-01T00:00:00Z",
    last_deployed: "2026-01-01T00:00:00Z",
  },
  chart: { metadata: { name: "openbao", version: "0.29.2" } },
  manifest: "",
};
const installed: HelmReleaseStatus = {
  storageNamespace: namespace,
  history: [snapshotOf(stored, "install", valuesDigest({}))],
  lastAttemptedGeneration: 3,
  lastAttemptedRevision: "0.29.2",
  lastAttemptedConfigDigest: valuesDigest({}),
};

/** One pass over a HelmRelease whose first revision is installed; Helm notes its calls and does nothing. */
async function reconcile(spec: Partial<HelmReleaseSpec>, status: HelmReleaseStatus = installed) {
  const chart = {
    spec: { chart: "openbao", version: "0.29.2", sourceRef: { kind: "HelmRepository", name: "openbao" } },
  };
  const release: HelmRelease = {
    metadata: { name: "openbao", namespace, generation: 3, resourceVersion: "1", finalizers: [finalizer] },
    spec: { interval: "2m", chart, ...spec },
    status,
  };
  const calls: string[][] = [];
  let written = status;
  const core = {
    listNamespacedSecret: ({ labelSelector }: { labelSelector: string }) => {
      const release = Buffer.from(encodeRelease(stored)).toString();
      const items = labelSelector.endsWith("name=openbao") ? [{ data: { release } }] : [];
      return Promise.resolve({ items });
    },
  };
  const cluster = {
    core,
    helmRelease: (_: string, name: string) => Promise.resolve(name === "openbao" ? release : undefined),
    hasHelmRepository: () => Promise.resolve(true),
    dataReader: () => () => Promise.resolve(undefined),
    writeStatus: (_: unknown, __: unknown, next: HelmReleaseStatus) =>
      Promise.resolve(void (written = structuredClone(next))),
  };
  const helm = {
    run: (argv: string[]) => Promise.resolve(void calls.push(argv)).then(() => ({ ok: true, error: "" })),
  };
  const chartsDir = join(PROJECT_ROOT, "rehearsal/standins/chart");
  const next = await reconcileRelease({ cluster, helm, chartsDir } as unknown as Tools, namespace, "openbao");
  return { next, calls, status: written };
}

describe("helm-controller stand-in: one reconcile", () => {
  it("asks for a dependency that is not ready after 30 s, as Flux does", async () => {
    const { next, status } = await reconcile({ dependsOn: [{ name: "database" }] });
    assert.deepEqual(next, { kind: "after", ms: 30_000 });
    assert.equal(findCondition(status, "Ready")?.reason, "DependencyNotReady");
  });

  for (const changed of [{ releaseName: "bao" }, { targetNamespace: "other" }])
    it(`uninstalls the release by its former name when ${Object.keys(changed)[0]} changes`, async () => {
      const { next, calls, status } = await reconcile(changed);
      assert.deepEqual(
        calls.map((argv) => [argv[0], argv[1], argv[argv.indexOf("--namespace") + 1]]),
        [["uninstall", "openbao", namespace]],
      );
      assert.deepEqual([next.kind, status.history], ["retry", undefined]);
    });

  it("leaves Ready=False when the values of before a failed upgrade are back", async () => {
    const failed = structuredClone(installed);
    const refused = {
      type: "Released",
      status: "False",
      reason: "UpgradeFailed",
      message: "schema",
    } as const;
    setCondition(failed, 2, refused);
    const { next, calls, status } = await reconcile({}, failed);
    assert.deepEqual([next, calls], [{ kind: "after", ms: 120_000 }, []]);
    const ready = findCondition(status, "Ready");
    assert.deepEqual([ready?.status, ready?.reason], ["False", "UpgradeFailed"]);
    assert.equal(status.observedGeneration, 3);
  });
});
