import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { externalSecrets, FORCE_SYNC } from "../../../../components/steps/verify/externalSecrets.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { rejection } from "../../../support/refuses.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const OLD = "2026-11-24T09:00:00Z";
const SAMPLE = { namespace: "apps", name: "db" };

interface Status {
  refreshTime?: string;
  syncedResourceVersion?: string;
  conditions?: object[];
}

function status(refreshTime: string, ready = "True", syncedResourceVersion = "1-b"): Status {
  const reason = ready === "True" ? "SecretSynced" : "SecretSyncedError";
  return { refreshTime, syncedResourceVersion, conditions: [{ type: "Ready", status: ready, reason }] };
}

/**
 * A cluster whose operator answers the annotation with the status `after`. With undefined, there is no
 * operator.
 */
function fixture(after: Status | undefined, version = "v1") {
  const { kube, context } = new StepFixture("external-secrets");
  const path = `/apis/external-secrets.io/${version}/namespaces/apps/externalsecrets/db`;
  kube.put(path, { spec: {}, status: status(OLD, "True", "1-a") });
  kube.onWrite((write) => {
    if (write.path === path && write.verb === "mergePatch" && after !== undefined)
      kube.put(path, { ...kube.peek<object>(path), status: after });
  });
  const ctx: AnyContext = {
    ...context,
    input: { ...context.input, podTimeoutSeconds: 0.3, externalSecrets: [SAMPLE] },
  };
  return { kube, path, ctx };
}

describe("step external-secrets (hazards I7, I9)", () => {
  simulateTime();

  for (const version of ["v1", "v1beta1"]) {
    it(`forces a sync of the ExternalSecret and waits for it, with API version ${version}`, async () => {
      const { kube, path, ctx } = fixture(status("2026-11-24T09:05:00Z"), version);
      const { observed } = await runPhases(externalSecrets, ctx);
      assert.deepEqual(observed, { refreshed: ["apps/db"] });
      const annotations = kube.peek<{ metadata: { annotations: Record<string, string> } }>(path)!.metadata
        .annotations;
      assert.match(annotations[FORCE_SYNC] ?? "", /^\d+$/);
    });
  }

  it("recognises a new sync within the same second by its syncedResourceVersion", async () => {
    await runPhases(externalSecrets, fixture(status(OLD)).ctx);
  });

  it("recognises a new sync by refreshTime if the operator sets no syncedResourceVersion", async () => {
    const { refreshTime, conditions } = status("2026-11-24T09:05:00Z");
    await runPhases(externalSecrets, fixture({ refreshTime: refreshTime!, conditions: conditions! }).ctx);
    const same = fixture({ refreshTime: OLD, conditions: conditions! });
    await assert.rejects(runPhases(externalSecrets, same.ctx), /waited 0\.3 s/);
  });

  it("changes nothing but the force-sync annotation", async () => {
    const { kube, path, ctx } = fixture(status("2026-11-24T09:05:00Z"));
    await runPhases(externalSecrets, ctx);
    const writes = kube.writes.filter((write) => write.path === path);
    assert.deepEqual(
      writes.map(({ body }) =>
        Object.keys((body as { metadata: { annotations: object } }).metadata.annotations),
      ),
      [[FORCE_SYNC]],
    );
  });

  for (const [title, after, seen] of [
    ["there is no operator", undefined, /Ready True \(SecretSynced\), refreshTime 2026-11-24T09:00:00Z/],
    ["the sync failed", status("2026-11-24T09:05:00Z", "False"), /Ready False \(SecretSyncedError\)/],
    ["the status shows an older sync", status("2026-11-24T08:00:00Z"), /refreshTime 2026-11-24T08:00:00Z/],
    [
      "only a sync that began before the annotation completes",
      status("2026-11-24T09:05:00Z", "True", "1-a"),
      /refreshTime 2026-11-24T09:05:00Z/,
    ],
  ] as const) {
    it(`times out and reports the ExternalSecret's status if ${title}`, async () => {
      const error = await rejection(runPhases(externalSecrets, fixture(after).ctx));
      assert.match(error.message, /waited 0\.3 s for ExternalSecret apps\/db to be Ready after a new sync/);
      assert.match(error.message, seen);
    });
  }

  it("says in its timeout error if the ExternalSecret is configured to sync only once", async () => {
    for (const [spec, once] of [
      [{ refreshPolicy: "CreatedOnce", refreshInterval: "1h" }, true],
      [{ refreshInterval: "0s" }, true],
      [{ refreshPolicy: "OnChange", refreshInterval: "0" }, false],
      [{ refreshInterval: "0h10m0s" }, false],
    ] as const) {
      const { kube, path, ctx } = fixture(undefined);
      kube.put(path, { ...kube.peek<object>(path), spec });
      const error = await rejection(runPhases(externalSecrets, ctx));
      assert.equal(error.message.includes("lets it sync only once"), once, error.message);
    }
  });

  it("refuses if a configured ExternalSecret does not exist, before it changes the others", async () => {
    const { kube, ctx } = fixture(status("2026-11-24T09:05:00Z"));
    const input = { ...ctx.input, externalSecrets: [SAMPLE, { namespace: "apps", name: "gone" }] };
    await assert.rejects(runPhases(externalSecrets, { ...ctx, input }), {
      name: "Refused",
      message: /no ExternalSecret apps\/gone/,
    });
    assert.deepEqual(kube.writes, []);
  });

  it("is done once every configured ExternalSecret has synced, and runs again if another is added to the config", async () => {
    const { kube, ctx } = fixture(status("2026-11-24T09:05:00Z"));
    await runPhases(externalSecrets, ctx);
    assert.equal((await runPhases(externalSecrets, ctx)).result, "already-done");
    const other = "/apis/external-secrets.io/v1/namespaces/apps/externalsecrets/other";
    kube.put(other, { status: status(OLD, "True", "1-a") });
    kube.onWrite((write) => {
      if (write.path === other) kube.put(other, { status: status("2026-11-24T09:06:00Z") });
    });
    const more = { ...ctx.input, externalSecrets: [SAMPLE, { namespace: "apps", name: "other" }] };
    kube.onWrite((write) => {
      if (write.path.endsWith("/db") && write.verb === "mergePatch")
        kube.put(write.path, { status: status("2026-11-24T09:07:00Z", "True", "1-c") });
    });
    assert.equal((await runPhases(externalSecrets, { ...ctx, input: more })).result, "done");
  });
});
