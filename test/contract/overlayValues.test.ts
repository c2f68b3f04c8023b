import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { filesToChange } from "../../components/checkout/changeSet.ts";
import { land, type LandPlan } from "../../components/checkout/landing.ts";
import { landPlan } from "../../components/checkout/landPlan.ts";
import { raftValues } from "../../components/chart/modes.ts";
import { configSchema } from "../../components/config/configSchema.ts";
import { chartConfig } from "../../components/openbao/config/chartConfig.ts";
import { editedValues, hardenedValues } from "../../components/openbao/config/hardenedValues.ts";
import { sealStanza } from "../../components/openbao/config/sealStanza.ts";
import { hardenedRelease } from "../../components/release/values/hardenedRelease.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import { ensureTools, toolPath } from "../../rehearsal/tools/tools.ts";
import { BASE, overlayRepository, SERVER } from "../support/fixtures/overlayRepository.ts";

/* The real Kustomize renders an overlay whose earlier patch changes the values, before and after the commits. */

const PATCH = "apps/staging/raft.yaml";
const SEAL = 'seal "static" {\n  current_key_id = "1"\n  current_key = "file:///seal/key"\n}\n';
const TLS = { name: "tls", secret: { secretName: "openbao-tls" } };
const WITH_TLS = {
  volumes: [...SERVER.volumes, TLS],
  volumeMounts: [...SERVER.volumeMounts, { name: "tls", mountPath: "/tls" }],
};
const SEAL_VOLUME = { name: "seal", secret: { secretName: "openbao-seal" } };
const HARDEN = {
  seal: sealStanza(SEAL),
  extra: { server: { volumes: [SEAL_VOLUME] } },
  keySecret: "openbao-unseal",
};

function helmRelease(server: object): object {
  const metadata = { name: "openbao", namespace: "openbao" };
  return {
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    metadata,
    spec: { values: { server } },
  };
}

/** @param server the values of the earlier patch */
function overlay(server: object, { base = SERVER as object, patch = PATCH as string | null } = {}) {
  const { checkout, git } = overlayRepository({
    [BASE]: stringify(helmRelease(base)),
    "apps/staging/kustomization.yaml": "resources: [../base]\npatches:\n  - path: earlier.yaml\n",
    "apps/staging/earlier.yaml": stringify(helmRelease(server)),
  });
  const render = () =>
    parse(
      execFileSync(toolPath("kubectl"), ["kustomize", join(checkout, "apps/staging")], { encoding: "utf8" }),
    ).spec.values;
  const config = configSchema.shape.git
    .unwrap()
    .parse({ checkout, helmRelease: BASE, ...(patch && { patch }) });
  const names = { release: "openbao", namespace: "openbao", replicas: 3 };
  const planFor = (liveValues: object, more: Partial<LandPlan> = {}) => ({
    ...landPlan(config, { ...names, liveValues }, []),
    ...more,
  });
  const before = render();
  const raftConfig = chartConfig(before.server.standalone.config, before, {
    ...names,
    ...planFor(before).raft,
  });
  return { checkout, git, render, planFor, before, onRaft: merged(before, raftValues(raftConfig, 3)) };
}

describe("the commits for an overlay with an earlier patch", function () {
  this.timeout(120_000);
  before(() => ensureTools(console.log, ["kubectl"]));
  const sealed = (seal = SEAL) => ({ standalone: { config: SERVER.standalone.config + seal } });

  it("give the cluster exactly its values in stage land, with the seal from that patch", async () => {
    const { render, planFor, onRaft } = overlay(sealed());
    await land(planFor(onRaft));
    assert.deepEqual(render(), onRaft);
    assert.match(render().server.ha.raft.config, /seal "static"/);
    assert.deepEqual((await land(planFor(onRaft))).commits, []);
  });

  it("keep a text from the cluster that Flux would take for a variable", async () => {
    const { planFor, onRaft } = overlay(sealed("# Run it as ${USER}.\n"));
    assert.deepEqual((await land(planFor(onRaft))).values["server"], {
      ...(onRaft["server"] as object),
      standalone: { ...SERVER.standalone, enabled: false },
    });
  });

  it("select Raft although the base does and that patch does not", async () => {
    const { onRaft: migrated } = overlay({});
    const { render, planFor, onRaft } = overlay(
      { standalone: { enabled: true }, ha: { enabled: false } },
      { base: migrated["server"] as object },
    );
    await land(planFor(onRaft));
    assert.deepEqual(render(), onRaft);
  });

  for (const [title, server, options, message] of [
    [
      "a credential of that patch",
      sealed('seal "transit" {\n  token = "canary"\n}\n'),
      {},
      /credential that must not get into Git/,
    ],
    [
      "another server config than the base, without git.patch",
      sealed(),
      { patch: null },
      /standalone\.config in the cluster is not what this file has/,
    ],
  ] as const)
    it(`are refused for ${title}, both before the cutover and in stage land`, async () => {
      const { checkout, git, planFor, before, onRaft } = overlay(server, options);
      await assert.rejects(filesToChange(checkout, planFor(before), "HEAD"), message);
      await assert.rejects(land(planFor(onRaft)), message);
      assert.equal(git("branch", "--list", "openbao-raft"), "");
    });

  it("copy no value from the cluster into which Flux may have put a Secret's variable", async () => {
    const { checkout, planFor, before, onRaft } = overlay(sealed());
    const readsSecrets = { readsSecrets: true };
    await assert.rejects(
      filesToChange(checkout, planFor(before, readsSecrets), "HEAD"),
      /Secret's variables/,
    );
    await assert.rejects(land(planFor(onRaft, readsSecrets)), /Secret's variables/);
  });

  it("are possible with such variables once that value is in git.patch", async () => {
    const { checkout, git, render, planFor, onRaft } = overlay(sealed());
    writeFileSync(join(checkout, PATCH), stringify(helmRelease(sealed())));
    git("add", ".");
    git("commit", "-qm", "patch");
    await land(planFor(onRaft, { readsSecrets: true }));
    assert.match(render().server.ha.raft.config, /seal "static"/);
  });

  it("name the config that differs, and not an unused one for Raft", async () => {
    const base = { ha: { raft: { config: 'storage "raft" {}\n' } } };
    const { checkout, planFor, before } = overlay(sealed(), { base, patch: null });
    await assert.rejects(
      filesToChange(checkout, planFor(before), "HEAD"),
      /standalone\.config in the cluster/,
    );
  });

  it("leave an empty list in stage harden, if the old key was the only mount in a file without git.patch", async () => {
    const { render, planFor, onRaft } = overlay({ logLevel: "info" }, { patch: null });
    await land(planFor(onRaft));
    await land(planFor(onRaft, { harden: HARDEN }));
    assert.deepEqual(render().server.volumeMounts, []);
  });

  for (const [title, server, base] of [
    ["adds a volume for TLS", WITH_TLS, SERVER],
    [
      "has the hook and all volumes",
      { ...WITH_TLS, postStart: SERVER.postStart },
      { standalone: SERVER.standalone },
    ],
    ["removes the volumes of the base", { volumes: null, volumeMounts: null }, SERVER],
  ] as const)
    it(`change only the seal and the old key in stage harden, if that patch ${title}`, async () => {
      const { render, planFor, onRaft } = overlay(server, { base });
      await land(planFor(onRaft));
      const plan = planFor(onRaft, { harden: HARDEN });
      await land(plan);
      assert.deepEqual(render(), editedValues(onRaft, hardenedValues(onRaft, HARDEN)));
      assert.deepEqual((await land(plan)).commits, []);
      assert.deepEqual((await land(planFor(render(), { harden: HARDEN }))).commits, []);
    });

  it("are refused in stage harden without git.patch, because that patch would override them", async () => {
    const { planFor, onRaft } = overlay(WITH_TLS, { patch: null });
    await land(planFor(onRaft));
    await assert.rejects(
      land(planFor(onRaft, { harden: HARDEN })),
      /server\.volumes in the cluster is not what this file has/,
    );
  });

  it("keep the volumes of spec.valuesFrom in stage harden, in Git as in the HelmRelease", async () => {
    const { render, planFor, onRaft } = overlay({}, { base: { standalone: SERVER.standalone } });
    const referred = { server: { ...WITH_TLS, postStart: SERVER.postStart } };
    const values = merged(referred, onRaft);
    await land(planFor(values, { referred }));
    await land(planFor(values, { referred, harden: HARDEN }));
    const { volumes, postStart } = render().server;
    assert.deepEqual(
      { volumes, postStart },
      { volumes: [SERVER.volumes[1], TLS, SEAL_VOLUME], postStart: [] },
    );
    assert.deepEqual(
      render(),
      hardenedRelease({ values: onRaft, merged: { values, referred, unread: [], placed: [] } }, HARDEN),
    );
  });
});
