// Lets OpenBao judge, in a real Job, a config that the real Helm has rendered. The StatefulSet has no pod,
// which saves time.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { kubeClient } from "../../../components/cluster/kubeClient.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { configValue } from "../../../components/openbao/config/configValue.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { refuseUntriedConfig } from "../../../components/steps/cutover/triedConfig.ts";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

const namespace = `triedconfigtest-${process.pid}`;
const kubeconfig = process.env["CONTRACT_KUBECONFIG"] ?? cacheDir("cluster", "admin.kubeconfig");
const chart = join(import.meta.dirname, "../../../rehearsal/standins/chart/openbao");
const ADDED = "disable_mlock = true\n";
const RENDERED = `${ADDED}api_addr = "http://{{ GetPrivateIP }}:8200"
listener "tcp" { tls_disable = 1 }
storage "raft" { path = "/openbao/data" }
`;

/** Applies the chart with this config, after the line that charts up to 0.7.0 add. */
function apply(config: string): void {
  const ha = {
    enabled: true,
    replicas: 0,
    disruptionBudget: { enabled: false },
    raft: { enabled: true, config: ADDED + config },
  };
  const server = { image: { tag: OPENBAO_VERSION }, authDelegator: { enabled: false }, ha };
  const place = ["--kubeconfig", kubeconfig, "--namespace", namespace, "--create-namespace"];
  execFileSync(toolPath("helm"), ["upgrade", "--install", "openbao", chart, ...place, "--values", "-"], {
    input: JSON.stringify({ injector: { enabled: false }, server }),
    timeout: 60_000,
  });
}

describe("a server config that Helm has rendered and that no trial migration has tested", function () {
  this.timeout(240_000);
  let ctx: AnyContext;

  before(() => {
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig);
    ctx = {
      ...new StepFixture("stop").with({ namespace, podTimeoutSeconds: 120 }),
      kube: kubeClient(config),
    };
  });

  after(() => ctx.kube.remove(`/api/v1/namespaces/${namespace}`));

  it("is refused with OpenBao's reason if a setting appears twice (F114)", async () => {
    apply(ADDED + configValue(RENDERED));
    await assert.rejects(refuseUntriedConfig(ctx), {
      hazard: "F114",
      message: /disable_mlock .*already set/,
    });
  });

  it("is accepted if its Helm value was derived from an earlier rendering, without the line that old charts add", async () => {
    apply(configValue(RENDERED));
    await refuseUntriedConfig(ctx);
  });
});
