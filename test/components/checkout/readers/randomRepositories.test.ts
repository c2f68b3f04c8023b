import assert from "node:assert/strict";
import { posix } from "node:path";
import * as fc from "fast-check";
import type { ThisCluster } from "../../../../components/checkout/readers/findReaders.ts";
import {
  application,
  flux,
  kustomize,
  live,
  NO_OBJECTS,
  readersOf,
  RELEASE,
  type Files,
} from "../../../support/fixtures/gitOpsRepository.ts";
import { itInShares } from "../../../support/propertyRuns.ts";

const layouts = fc.record({
  /**
   * Each layer includes the previous layer, and may also include an earlier one, so that two paths lead to
   * it.
   */
  layers: fc.array(
    fc.record({
      parent: fc.constantFrom("bases", "apps", "infrastructure/controllers"),
      also: fc.nat(),
      namespace: fc.constantFrom(undefined, "openbao"),
    }),
    { minLength: 1, maxLength: 6 },
  ),
  overlay: fc.constantFrom("overlays/staging", "cluster", "k8s/live"),
  tool: fc.constantFrom("flux", "argo", "none"),
  /** The number of Kustomizations or Applications above the owner. */
  parents: fc.nat(3),
  listed: fc.constantFrom("all", "owner", "none"),
  hasManifests: fc.boolean(),
  hasListOfAll: fc.boolean(),
  hasUnusedComponent: fc.boolean(),
  otherApps: fc.nat(3),
  sharedLayer: fc.nat(),
});
type Layout = typeof layouts extends fc.Arbitrary<infer T> ? T : never;

function oneCluster(layout: Layout): { files: Files; file: string; folders: string[]; here: ThisCluster } {
  const folders = layout.layers.map(({ parent }, index) => `${parent}/layer${index}`);
  const file = `${folders[0]}/release.yaml`;
  const files: Files = { [file]: RELEASE };
  const include = (folder: string, paths: string[], more: object = {}): void => {
    const resources = paths.map((path) => posix.relative(`/${folder}`, `/${path}`));
    Object.assign(files, kustomize(folder, resources, more));
  };
  layout.layers.forEach(({ also, namespace }, index) =>
    include(folders[index]!, index === 0 ? [file] : [folders[index - 1]!, folders[also % index]!], {
      namespace,
    }),
  );
  const apps = Array.from({ length: layout.otherApps }, (_, index) => `apps/other${index}`);
  for (const app of apps) include(app, [`${app}/app.yaml`], { namespace: posix.basename(app) });
  include(layout.overlay, [folders.at(-1)!, ...apps], { patches: [{ path: "patch.yaml" }] });
  if (layout.hasListOfAll) include("", [layout.overlay, ...apps]);
  if (layout.hasUnusedComponent) include("optional", [folders[0]!], { kind: "Component" });
  if (layout.tool === "none") return { files, file, folders, here: NO_OBJECTS };

  const objects = Array.from({ length: layout.parents + 1 }, (_, level) => {
    const path = level === 0 ? layout.overlay : `gitops/level${level - 1}`;
    const namespace = level === 0 ? "openbao" : "argocd";
    return layout.tool === "flux"
      ? flux(`level${level}`, path)
      : application(`level${level}`, { path }, { namespace });
  });
  if (layout.hasManifests)
    objects.forEach((object, level) => (files[`gitops/level${level}/sync.yaml`] = [object]));
  const here = { all: live(objects[0]!, ...objects.slice(1)), owner: live(objects[0]!), none: NO_OBJECTS }[
    layout.listed
  ];
  return { files, file, folders, here };
}

describe("the search for other installations that read a file, in random repositories", () => {
  itInShares("reports nothing with one cluster, and reports a second overlay once it is added", 100, (runs) =>
    fc.assert(
      fc.property(layouts, async (layout) => {
        const { files, file, folders, here } = oneCluster(layout);
        const alone = await readersOf(file, files, here);
        assert.deepEqual([alone.others, alone.isOwnUnknown], [[], false]);

        const second = kustomize("overlays/production", [
          `../../${folders[layout.sharedLayer % folders.length]}`,
        ]);
        const { others, isOwnUnknown } = await readersOf(file, { ...files, ...second }, here);
        assert.ok(others.includes("the overlay overlays/production"), others.join());
        assert.deepEqual([others.length, isOwnUnknown], here.owner === undefined ? [2, true] : [1, false]);
      }),
      runs,
    ),
  );
});
