import assert from "node:assert/strict";
import { parse } from "yaml";
import { readStatus } from "../../../../components/cli/statusCommand.ts";
import { modeOf, raftValues } from "../../../../components/chart/modes.ts";
import { keepOldStorage } from "../../../../components/gate/diagnosis/keepOldStorage.ts";
import { merged } from "../../../../components/release/values/mergeValues.ts";
import { argocdSource } from "../../../support/fixtures/argocdFixture.ts";
import { externalSource } from "../../../support/fixtures/externalFixture.ts";
import {
  addPod,
  configOf,
  helmFixture,
  RELEASE,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { UNTIL_BACKUP, withJournal } from "../../../support/fixtures/movedStates.ts";
import { empty, rendered } from "../../../support/fixtures/sickServers.ts";
import { DELETE, OLD, rollBackTo, shown, STATUS, updated } from "../../../support/fixtures/updatedServers.ts";

const FLUX_RESCUE = [
  "kubectl -n openbao annotate helmrelease openbao kustomize.toolkit.fluxcd.io/reconcile=disabled --overwrite",
  "kubectl -n openbao patch helmrelease openbao --type=merge --patch-file old-storage.yaml",
  STATUS,
];
const DELIVERIES = [
  ["flux", standaloneFixture, FLUX_RESCUE, /an overlay that only this cluster reads/],
  ["helm", helmFixture, rollBackTo(1), /every upgrade of this cluster passes last/],
  ["argocd", argocdSource, [STATUS], /only this cluster's Application reads/],
  ["external", externalSource, [STATUS], /reads them last, and only for this cluster/],
] as const;

const withSharedValues = (fixture: GateFixture, tag = "2.4.0") => updated(fixture, OLD, [tag, "raft"]);

function withEmptyFollower(fixture: GateFixture): GateFixture {
  addPod(fixture, 1);
  const first = fixture.servers["openbao-0"]!;
  const seal = { ...first.seal, initialized: false, sealed: true, t: 0, n: 0, storage_type: "raft" };
  fixture.servers["openbao-1"] = { ...first, health: 501, seal };
  return fixture;
}

function snippetFor(settings: object): Record<string, unknown> {
  const parts = keepOldStorage(configOf({ ...settings }));
  const lines = parts.flatMap((part) => (typeof part !== "string" && "snippet" in part ? part.snippet : []));
  return parse(lines.join("\n")) as Record<string, unknown>;
}

describe("the remedy for an unmigrated server that has received another cluster's Helm values for Raft", () => {
  for (const [delivery, source, expected, place] of DELIVERIES)
    for (const state of ["breaks-on-restart", "empty"])
      it(`says how to override the values for this cluster only, with delivery ${delivery}, if the server ${state === "empty" ? "has started empty on Raft" : "still runs on file storage"}`, async () => {
        const fixture = withSharedValues(source());
        const seen = await shown(state === "empty" ? empty(fixture, "raft") : fixture, { delivery });
        assert.deepEqual([seen.state, seen.commands], [state, expected]);
        for (const text of [seen.text, seen.findings.replace(/\s+/g, " ")]) {
          assert.match(text, /Revert the change at its source only if no migrated cluster reads/);
          assert.equal(text.match(/Revert/g)?.length, 1);
          assert.match(text, place);
          assert.match(text, /add it from Git's history/);
        }
      });

  it("has values that select standalone mode when they are merged over the shared values", () => {
    assert.equal(modeOf(merged(raftValues("", 3), snippetFor({ delivery: "helm" }))), "standalone");
  });

  it("has a patch that names the HelmRelease, with the values below a wrapper chart's key", () => {
    assert.deepEqual(snippetFor({ delivery: "flux", helmRelease: { name: "123", dependency: "bao" } }), {
      apiVersion: "helm.toolkit.fluxcd.io/v2",
      kind: "HelmRelease",
      metadata: { name: "123" },
      spec: { values: { bao: snippetFor({ delivery: "helm" }) } },
    });
  });

  it("says to pause a ResourceSet, which ignores the annotation for a Kustomization", async () => {
    const { text } = await shown(withSharedValues(standaloneFixture()), { delivery: "flux" });
    assert.match(text, /ResourceSet would undo the patch.*fluxcd\.controlplane\.io\/reconcile=disabled/);
  });

  it("says to pin the image for this cluster only, if the shared values also update to 2.7", async () => {
    const { text } = await shown(withSharedValues(standaloneFixture(), "2.7.3"), { delivery: "flux" });
    assert.match(text, /For this cluster only, also pin .*server.image.tag to "2.4.0"/);
    assert.doesNotMatch(text, /In Git, for HelmRelease/);
  });

  it("advises an upgrade with the override if Helm's history has no revision on file storage", async () => {
    const { text, commands } = await shown(updated(helmFixture(), ["2.4.0", "raft"]));
    assert.match(text, /a Helm rollback does not help. Upgrade the release now.*passes last/);
    assert.deepEqual(commands, [STATUS]);
  });

  it("is also shown by the preview if Flux has not applied the values yet", async () => {
    const fixture = rendered(standaloneFixture()).patch(RELEASE, { spec: { values: raftValues("", 3) } });
    const { findings } = await shown(fixture, { delivery: "flux" });
    assert.match(findings, /values-match-store[^]*--patch-file old-storage\.yaml/);
  });

  it("has no command that patches a HelmRelease that the cutover has paused", async () => {
    const fixture = withJournal(withSharedValues(standaloneFixture()), [...UNTIL_BACKUP, ["pause", "done"]]);
    assert.deepEqual((await shown(fixture, { delivery: "flux" })).commands, [STATUS]);
  });

  it("advises deleting the empty openbao-0 once the values are overridden, although an empty follower still runs", async () => {
    const fixture = withEmptyFollower(empty(rendered(helmFixture()), "raft"));
    assert.deepEqual((await shown(fixture)).commands, [DELETE]);
  });

  it("is gone, and no advice for Raft appears, once the server is back on file storage beside an empty follower", async () => {
    const { access } = withEmptyFollower(rendered(helmFixture()));
    const { diagnosis, staleReads } = await readStatus(configOf({ delivery: "helm" }), access, "prod");
    assert.deepEqual([diagnosis.state, diagnosis.remedy, staleReads], ["available", [], undefined]);
  });
});
