import assert from "node:assert/strict";
import { readProduction } from "../../../rehearsal/like/production.ts";
import { base64, configOf, helmFixture, NS, STATEFUL_SET } from "../../support/fixtures/gateFixture.ts";
import { PLAIN_CONFIG } from "./productionOf.ts";

describe("reading the production set-up for rehearse --like", () => {
  const config = configOf({ delivery: "helm" });

  function withFiles() {
    const container = {
      name: "openbao",
      args: ["bao server -config=/plain -config=/hidden"],
      volumeMounts: ["plain", "hidden"].map((name) => ({ name, mountPath: `/${name}` })),
    };
    const volumes = [
      { name: "plain", configMap: { name: "plain" } },
      { name: "hidden", secret: { secretName: "hidden" } },
    ];
    const fixture = helmFixture().patch(STATEFUL_SET, {
      metadata: { annotations: { "meta.helm.sh/release-name": "openbao" } },
      spec: { template: { spec: { containers: [container], volumes } } },
    });
    fixture.kube
      .put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": PLAIN_CONFIG } })
      .put(`${NS}/configmaps/plain`, { data: { "a.hcl": "ui = true" } })
      .put(`${NS}/secrets/hidden`, { data: { "b.hcl": base64("cache_size = 7") } });
    return fixture;
  }

  it("writes nothing to the cluster, and reads neither the key Secret nor a Secret that contains a config file", async () => {
    const fixture = withFiles();
    const read = await readProduction(
      config,
      fixture.access,
      async (_kube, { pod }, folder) => `${pod}${folder}`.length,
    );
    assert.deepEqual([read.serverConfig, read.unreadFiles], [`${PLAIN_CONFIG}\nui = true`, 1]);
    assert.deepEqual([read.seal?.type, read.entries], ["shamir", "openbao-0/openbao/data".length]);
    assert.deepEqual(read.chart?.["values"], { server: { replicas: 1 } });
    assert.deepEqual(
      [fixture.kube.writes, fixture.kube.reads.filter((path) => path.includes("/secrets/"))],
      [[], []],
    );
  });

  it("continues without the chart and the number of entries if it is forbidden to read them", async () => {
    const fixture = withFiles();
    fixture.kube.fail("get", /secrets/, 403).fail("list", /secrets/, 403);
    const { chart, entries } = await readProduction(config, fixture.access, () =>
      Promise.reject(new Error("403")),
    );
    assert.deepEqual([chart, entries], [undefined, undefined]);
  });

  it("fails and names the StatefulSet if that does not exist", async () => {
    await assert.rejects(
      readProduction({ ...config, release: "other" }, withFiles().access),
      /has no StatefulSet other/,
    );
  });
});
