import assert from "node:assert/strict";
import { serverConfigView } from "../../../../components/gate/read/server/readServerConfig.ts";
import { configValue, isRenderedFrom } from "../../../../components/openbao/config/configValue.ts";
import { raftTarget } from "../../../../components/release/values/raftTarget.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";

const ADDED = "\ndisable_mlock = true\n";
const OWN = 'listener "tcp" { tls_disable = 1 }\nstorage "file" { path = "/openbao/data" }\n';
const TARGET = { namespace: "openbao", release: "openbao", replicas: 3 };

async function valueFor(rendered: string): Promise<string> {
  return (await raftTarget(
    new StepFixture("stop").serverConfig(rendered).kube,
    TARGET,
    { values: {} },
    {},
  )) as string;
}

describe("the Helm value of a rendered config", () => {
  it("omits the disable_mlock line that old charts put before the config", async () => {
    assert.equal(await valueFor(ADDED + OWN), await valueFor(OWN));
    assert.equal(configValue(OWN + ADDED), OWN + ADDED);
  });

  it("keeps Helm from evaluating an address template", async () => {
    const rendered = `${OWN}api_addr = "http://{{ GetPrivateIP }}:8200"\n`;
    assert.ok((await valueFor(rendered)).includes('"http://{{`{{`}} GetPrivateIP }}:8200"'));
    assert.ok(isRenderedFrom(rendered, configValue(rendered)));
  });

  it("is recognised in what an old or a new chart renders, and in nothing else", () => {
    assert.ok(isRenderedFrom(OWN, OWN));
    assert.ok(isRenderedFrom(ADDED + OWN, OWN));
    assert.ok(!isRenderedFrom(ADDED + ADDED + OWN, OWN));
    assert.ok(!isRenderedFrom(`ui = true\n${OWN}`, OWN));
  });

  it("is refused as JSON text only if the chart puts HCL before it", () => {
    const config = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/openbao/data" } } };
    const data = {
      "extraconfig-from-values.hcl": JSON.stringify({ disable_mlock: true, ...config }, null, 2),
    };
    const fault = (chart: string, ha = {}): string | undefined =>
      serverConfigView(
        { values: { server: { standalone: { config }, ha } } },
        { metadata: { labels: { "helm.sh/chart": chart } }, data },
        TARGET,
      )?.fault;
    assert.match(fault("openbao-0.7.0") ?? "", /mix of HCL and JSON/);
    assert.equal(fault("openbao-0.7.0", { config: {} }), undefined);
    assert.equal(fault("openbao-0.17.0"), undefined);
  });
});
