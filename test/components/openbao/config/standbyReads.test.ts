import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { helmReleaseEdit } from "../../../../components/checkout/helmReleaseEdit.ts";
import { formatReport } from "../../../../components/gate/report.ts";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";
import {
  hasStandbyReads,
  losesSettingInMerge,
  standbyReadsSetting,
} from "../../../../components/openbao/config/standbyReads.ts";
import { haRaftConfig } from "../../../../components/openbao/config/targetValues.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { raftTarget } from "../../../../components/release/values/raftTarget.ts";
import { stepInput } from "../../../support/fixtures/stepInputs.ts";
import { withSecondFile } from "../../gate/checks/planted/clientHazards.ts";
import { server } from "../../gate/checks/planted/hazardParts.ts";
import {
  configOf,
  RELEASE,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";

const NAMES = { namespace: "openbao", release: "openbao", replicas: 3 };
const HCL =
  'listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const MAP = {
  listener: { tcp: { address: "[::]:8200", tls_disable: 1 } },
  storage: { file: { path: "/d" } },
};

async function target(fixture: GateFixture, more: object = {}): Promise<string> {
  const release = fluxRelease(fixture.kube.peek(RELEASE)!);
  return (await raftTarget(fixture.kube, { ...NAMES, ...more }, release, {})) as string;
}

describe("reads on standbys in the Raft config (F112)", () => {
  for (const [form, source] of Object.entries({
    HCL,
    JSON: JSON.stringify(MAP),
    "a map": MAP,
    "HCL with a service registration": `${HCL}service_registration "kubernetes" {}`,
    "HCL that has the setting only in a comment": `${HCL}# disable_standby_reads = false`,
  }))
    for (const replicas of [1, 3])
      it(`are disabled for ${replicas} node(s) if the source config is ${form}`, () =>
        assert.equal(standbyReadsSetting(raftConfig(source, { ...NAMES, replicas })), "disabled"));

  for (const [source, setting] of [
    [`disable_standby_reads = false\n${HCL}`, "allowed"],
    [`Disable_Standby_Reads = "false"\n${HCL}`, "allowed"],
    [`disable_standby_reads = "true"\n${HCL}`, "disabled"],
    [JSON.stringify({ disable_standby_reads: false, ...MAP }), "allowed"],
  ] as const)
    it(`stay ${setting} if the user's config has ${source.split(/[\n,]/)[0]!.replace("{", "the JSON member ")}`, () => {
      const made = raftConfig(source, NAMES) as string;
      assert.deepEqual([standbyReadsSetting(made), made.match(/standby_reads/gi)?.length], [setting, 1]);
    });

  it("stay as the user has set them in another config file", async () => {
    const withFile = (text: string) => target(withSecondFile(standaloneFixture(), "2.4.0", text));
    assert.equal(standbyReadsSetting(await withFile("disable_standby_reads = false")), "not-set");
    assert.equal(standbyReadsSetting(await withFile("ui = true")), "disabled");
  });

  it("are not disabled if the config key standbyReads is set, neither by Pulumi nor by step stop", async () => {
    const config = configOf({ standbyReads: true });
    for (const settings of [config, stepInput("stop", config)])
      assert.doesNotMatch(await target(standaloneFixture(), settings), /standby/);
    assert.ok(!("standbyReads" in stepInput("stop", configOf())));
  });

  for (const wasLeftOut of [true, false])
    it(`stay ${wasLeftOut ? "not set" : "disabled"} if the deployed config has them so, in the cluster and in Git`, async () => {
      const fixture = standaloneFixture();
      const { values } = fixture.kube.peek<{ spec: { values: object } }>(RELEASE)!.spec;
      const config = await target(fixture, { standbyReads: wasLeftOut });
      fixture.patch(RELEASE, server({ ha: { enabled: true, raft: { enabled: true, config } } }));
      assert.equal(await target(fixture, { standbyReads: !wasLeftOut }), config);
      const options = { ...NAMES, file: "values.yaml", plainValues: true, runningConfig: config };
      assert.equal(haRaftConfig(parse(helmReleaseEdit(stringify(values), options))), config);
    });

  it("are announced as disabled in the report of an ordinary preview, with the reason", async () => {
    const { report } = await standaloneFixture().gate(configOf({ stage: "network" }));
    const text = formatReport(report).replace(/\s+/g, " ");
    assert.match(text, /will have disable_standby_reads = true, so that clients read their own writes/);
  });

  it("are assumed to be a feature of OpenBao from 2.5 on, and for an unknown version", () => {
    const versions = ["2.4.4", "2.5.1", "2.6.2", "2.7.0", "2.10.0", "2.50.0", "2", undefined];
    assert.deepEqual(versions.filter(hasStandbyReads), versions.slice(1));
  });

  it("cannot be disabled with several config files in OpenBao 2.5.0 to 2.6.2, and in no other version", () => {
    const affected = ["2.5.0", "v2.5.5", "2.6", "2.6.0-beta20260622", "2.6.2"];
    const others = ["2.4.4", "2.6.3", "2.6.6", "2.6.10", "2.7.0-beta20260909", "2.50.0", "2", undefined];
    assert.deepEqual([...affected, ...others].filter(losesSettingInMerge), affected);
  });
});
