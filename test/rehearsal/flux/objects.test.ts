import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { fluxObjects, OWNER } from "../../../rehearsal/flux/objects.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { PLATFORM_TREE } from "../../../rehearsal/source/platformFiles.ts";

interface Kustomization {
  readonly metadata: { name: string };
  readonly spec: {
    suspend?: boolean;
    path: string;
    dependsOn?: { name: string }[];
    patches?: { target: { name: string }; patch: string }[];
    postBuild?: { substituteFrom: { name: string }[] };
  };
}

const ofTree = (name: string) =>
  parse(
    readFileSync(join(PLATFORM_TREE, "k8s/clusters/prod", `${name}-flux-kustomization.yaml`), "utf8"),
  ) as Kustomization;

describe("the rehearsal with Flux", () => {
  it("takes the HelmRelease's Kustomization from Git, where it depends on bootstrap and substitutes the cluster's variables", () => {
    const owner = ofTree(OWNER);
    assert.equal(owner.metadata.name, OWNER);
    assert.deepEqual(owner.spec.dependsOn, [{ name: "bootstrap" }]);
    assert.deepEqual(owner.spec.postBuild?.substituteFrom, [
      { kind: "ConfigMap", name: "variables-cluster" },
    ]);
    assert.equal(ofTree("bootstrap").spec.path, "./k8s/clusters/prod/bootstrap");
  });

  it("has no suspend field in the Kustomizations in Git, because the parent Kustomization would reset that field when it reconciles", () => {
    for (const name of ["bootstrap", OWNER]) assert.equal("suspend" in ofTree(name).spec, false, name);
  });

  it("patches the Kustomization from Git only with the chart's address and the rehearsal's own label", () => {
    const parent = fluxObjects("http://127.0.0.1:1", "platform.git").at(-1)!
      .object as unknown as Kustomization;
    const [patch] = parent.spec.patches ?? [];
    assert.equal(patch?.target.name, OWNER);
    const paths = (JSON.parse(patch!.patch) as { path: string }[]).map(({ path }) => path);
    assert.deepEqual(paths, ["/spec/commonMetadata", "/spec/patches"]);
  });

  it("is enabled by --flux, which is refused together with --context, --carry or --rollback", () => {
    assert.equal(parseOptions(["--flux"]).flux, true);
    assert.equal(parseOptions([]).flux, false);
    for (const other of [
      ["--context", "kind"],
      ["--carry", "none"],
      ["--rollback", "cutover"],
    ])
      assert.throws(
        () => parseOptions(["--flux", ...other]),
        /--flux with --context, --carry, --rollback or --delivery helm/,
      );
  });
});
