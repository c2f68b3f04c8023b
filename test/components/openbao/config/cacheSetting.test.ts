import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { helmReleaseEdit } from "../../../../components/checkout/helmReleaseEdit.ts";
import { cacheSetting } from "../../../../components/openbao/config/cacheSetting.ts";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";
import { haRaftConfig } from "../../../../components/openbao/config/targetValues.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { raftTarget } from "../../../../components/release/values/raftTarget.ts";
import { stepInput } from "../../../support/fixtures/stepInputs.ts";
import { withSecondFile } from "../../gate/checks/planted/clientHazards.ts";
import { server } from "../../gate/checks/planted/hazardParts.ts";
import { configOf, RELEASE, standaloneFixture } from "../../../support/fixtures/gateFixture.ts";

const NAMES = { namespace: "openbao", release: "openbao", replicas: 3 };
const HCL = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const MAP = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/d" } } };
const TRANSIT = { risksTransitKeys: true, largestFile: 1_200_000 };

function target(store: object, { kube } = standaloneFixture(), more: object = {}) {
  return raftTarget(kube, { ...NAMES, ...more }, fluxRelease(kube.peek(RELEASE)!), store);
}

describe("the cache in the Raft config (F118)", () => {
  for (const [title, source, setting] of [
    ["HCL", HCL, "disabled"],
    ["JSON", JSON.stringify(MAP), "disabled"],
    ["a map", MAP, "disabled"],
    ["HCL that disables it", `Disable_Cache = "True"\n${HCL}`, "disabled"],
    ["HCL that enables it", `disable_cache = false\n${HCL}`, "enabled"],
    ["a map that enables it", { ...MAP, disable_cache: false }, "enabled"],
  ] as const)
    it(`is ${setting}, with exactly one disable_cache setting, if the store needs it disabled and the source config is ${title}`, () => {
      const made = raftConfig(source, { ...NAMES, disablesCache: true });
      assert.deepEqual(
        [cacheSetting(made), JSON.stringify(made).match(/disable_cache/gi)?.length],
        [setting, 1],
      );
    });

  it("is disabled only for a store that caches transit keys", async () => {
    assert.equal(cacheSetting(await target(TRANSIT)), "disabled");
    assert.equal(cacheSetting(await target({})), "not-set");
  });

  it("is left to another config file that has the setting", async () => {
    const fixture = withSecondFile(standaloneFixture(), "2.4.0", "disable_cache = false");
    assert.equal(cacheSetting(await target(TRANSIT, fixture)), "not-set");
  });

  it("stays on with the config key keepCache, for Pulumi and for the steps", async () => {
    const config = configOf({ keepCache: true });
    for (const settings of [config, stepInput("stop", config), stepInput("trial", config)])
      assert.equal(cacheSetting(await target(TRANSIT, undefined, settings)), "not-set");
  });

  for (const [title, then, now] of [
    ["without", {}, TRANSIT],
    ["with", TRANSIT, {}],
  ] as const)
    it(`stays as it was deployed, ${title} disable_cache and max_entry_size, in the cluster and in Git, even if the store's needs change`, async () => {
      const fixture = standaloneFixture();
      const file = stringify(fluxRelease(fixture.kube.peek(RELEASE)!).values);
      const runningConfig = await target(then);
      fixture.patch(
        RELEASE,
        server({ ha: { enabled: true, raft: { enabled: true, config: runningConfig } } }),
      );
      const landed = helmReleaseEdit(file, {
        ...NAMES,
        file: "values.yaml",
        plainValues: true,
        runningConfig,
      });
      assert.deepEqual(
        [await target(now, fixture), haRaftConfig(parse(landed))],
        [runningConfig, runningConfig],
      );
    });
});
