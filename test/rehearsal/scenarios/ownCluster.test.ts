import assert from "node:assert/strict";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { hasRealPart } from "../../../rehearsal/standins/crds/installCrds.ts";
import { writeOneContext } from "../../../rehearsal/scenarios/ownCluster.ts";
import { OWN_LABELS } from "../../../rehearsal/objects/namespaces.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { tempFolder } from "../../support/tempFolder.ts";

describe("a rehearsal on the user's own cluster (hazard I3: the wrong cluster)", () => {
  let dir: string;
  beforeEach(() => (dir = tempFolder("one-context")));

  it("gives its child processes a private kubeconfig that has only the chosen context, and does not mention production", () => {
    const config = new KubeConfig();
    config.loadFromOptions({
      clusters: [
        { name: "prod", server: "https://prod.example:6443", skipTLSVerify: false },
        { name: "kind", server: "https://127.0.0.1:7443", skipTLSVerify: false },
      ],
      users: [
        { name: "prod-admin", token: "example-of-prod" },
        { name: "kind-admin", token: "example-of-kind" },
      ],
      contexts: [
        { name: "prod", cluster: "prod", user: "prod-admin" },
        { name: "kind", cluster: "kind", user: "kind-admin" },
      ],
      currentContext: "kind",
    });
    const file = join(dir, "kubeconfig");
    writeOneContext(config, file);
    const read = new KubeConfig();
    read.loadFromFile(file);
    assert.equal(read.getCurrentContext(), "kind");
    assert.equal(read.getCurrentCluster()?.server, "https://127.0.0.1:7443");
    assert.equal(read.getCurrentUser()?.token, "example-of-kind");
    assert.doesNotMatch(readFileSync(file, "utf8"), /prod/);
    assert.equal(statSync(file).mode & 0o777, 0o600);
  });

  for (const [what, labels, ours] of [
    ["from an earlier rehearsal", OWN_LABELS, true],
    ["from a rehearsal of release 1.4.0", { "openbao-raft-migration/rehearsal": "true" }, true],
    ["from the user's own Flux", { "app.kubernetes.io/part-of": "flux" }, false],
  ] as const) {
    it(`${ours ? "starts" : "never starts"} the stand-in for helm-controller if the HelmRelease CRD is ${what}`, async () => {
      const kube = new FakeKube();
      kube.put(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/helmreleases.helm.toolkit.fluxcd.io",
        {
          metadata: { name: "helmreleases.helm.toolkit.fluxcd.io", labels },
        },
      );
      assert.equal(await hasRealPart(kube, "helmreleases.helm.toolkit.fluxcd.io"), !ours);
    });
  }
});
