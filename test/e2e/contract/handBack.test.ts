// Only the real API server shows what a server-side apply does with the managedFields that step hand-back has written.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { disowningPatch } from "../../../components/cluster/fieldOwners.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { ownersNow } from "../../../components/release/flux/fieldConflicts.ts";
import { helmReleasePatch } from "../../../components/release/flux/fluxHandBack.ts";
import type { HelmRelease } from "../../../components/release/flux/helmRelease.ts";
import { releasePath } from "../../../components/release/releaseReader.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";

const NAME = { namespace: "default", release: "handed-back", delivery: "flux" } as const;
const PATH = releasePath(NAME);

function applyAsUser(server: object): void {
  const chart = { spec: { chart: "openbao", sourceRef: { kind: "HelmRepository", name: "openbao" } } };
  const input = JSON.stringify({
    apiVersion: "helm.toolkit.fluxcd.io/v2",
    kind: "HelmRelease",
    metadata: { namespace: NAME.namespace, name: NAME.release },
    spec: { suspend: true, interval: "5m", chart, values: { server } },
  });
  execFileSync(toolPath("kubectl"), ["apply", "--server-side", "-f", "-"], { input });
}

describe("a HelmRelease that step hand-back has returned to its owner", () => {
  let kube: KubeClient;
  const read = () => kube.get<HelmRelease>(PATH);

  before(async () => {
    process.env["KUBECONFIG"] = kubeconfigPath();
    kube = kubeClient(loadKubeConfig());
    await installCrds(kube.config);
  });

  after(() => kube.remove(PATH));

  it("accepts the user's server-side apply of a changed value without a conflict, and drops a removed map without leaving null", async () => {
    applyAsUser({ standalone: { enabled: true }, ha: { enabled: false } });
    await kube.mergePatch(PATH, {
      metadata: { annotations: ownersNow(await read()) },
      spec: { values: { server: { standalone: { enabled: false }, ha: { enabled: true } } } },
    });
    await kube.mergePatch(PATH, helmReleasePatch(NAME, PATH, await read())!);
    const disowning = disowningPatch(await read());
    if (disowning !== undefined) await kube.mergePatch(PATH, disowning);

    applyAsUser({ standalone: { enabled: "-" } });
    assert.deepEqual((await read()).spec?.values, { server: { standalone: { enabled: "-" } } });
  });
});
