// A Git repository in which several installations of OpenBao read one base, each through an overlay of its own.
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse, parseDocument, stringify, type Document } from "yaml";
import { at, isMap } from "../../../components/cluster/fields.ts";
import { MAIN, publish, squashMerge } from "../../../rehearsal/flux/reviewedRepository.ts";
import { gitAs } from "../../../rehearsal/source/platformCheckout.ts";
import { platformObjects, PLATFORM_TREE } from "../../../rehearsal/source/platformFiles.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { BESIDE_THE_REHEARSAL } from "../onCluster/productionServer.ts";

export const BASE_RELEASE = "base/helm-release.yaml";
const VALUES = ["spec", "values"];
const git = gitAs("Platform");

export interface Overlay {
  /** The overlay's path in the repository. */
  readonly folder: string;
  readonly namespace: string;
  /** The Helm values of a patch that the overlay has before the migration. @default it has no patch */
  readonly ownValues?: object;
}

/** Returns the path of an overlay's patch for the HelmRelease. */
export function patchOf({ folder }: Overlay): string {
  return `${folder}/helm-release-patch.yaml`;
}

export class SharedRepository {
  /** The user's clone. */
  readonly checkout: string;
  /** The repository on the Git server. */
  readonly bare: string;
  private readonly overlays: readonly Overlay[];

  constructor(folder: string, overlays: readonly Overlay[]) {
    this.overlays = overlays;
    this.checkout = join(folder, "platform");
    this.bare = join(folder, "git", "platform.git");
  }

  /** Commits the base, which has the objects of the sample repository without a namespace, and the overlays. */
  async create(chart: string): Promise<void> {
    const objects = platformObjects(PLATFORM_TREE, { chart, values: { server: BESIDE_THE_REHEARSAL } })
      .filter(({ kind }) => kind !== "Namespace")
      .map((object) => ({ ...object, metadata: { name: object.metadata?.name } }));
    const { apiVersion, kind, metadata } = objects.at(-1)!;
    this.write(BASE_RELEASE, objects.at(-1)!);
    this.write("base/others.yaml", ...objects.slice(0, -1));
    this.write("base/kustomization.yaml", kustomization({ resources: ["helm-release.yaml", "others.yaml"] }));
    for (const overlay of this.overlays) {
      const { folder, namespace, ownValues: values } = overlay;
      const patches = values && { patches: [{ path: "helm-release-patch.yaml" }] };
      const fields = { namespace, resources: ["../../base"], ...patches };
      this.write(`${folder}/kustomization.yaml`, kustomization(fields));
      if (values) this.write(patchOf(overlay), { apiVersion, kind, metadata, spec: { values } });
    }
    await git(this.checkout, "init", "--quiet", "--template=", `--initial-branch=${MAIN}`);
    await this.commit("Run OpenBao on one node in each cluster");
    await publish(this.checkout, this.bare);
  }

  /** Returns the newest commit that has been merged. */
  head(): Promise<string> {
    return git(this.bare, "rev-parse", MAIN);
  }

  /** Merges a pushed branch, updates the clone's main branch, and returns the files that the merge changed. */
  async merge(branch: string): Promise<string[]> {
    await squashMerge(this.bare, branch);
    await git(this.checkout, "switch", "--quiet", MAIN);
    await git(this.checkout, "pull", "--quiet", "--ff-only", "origin", MAIN);
    return (await git(this.checkout, "diff", "--name-only", "HEAD^", "HEAD")).split("\n");
  }

  /** Returns what Kustomize renders for an overlay of the clone. */
  render({ folder }: Overlay): string {
    const args = ["kustomize", join(this.checkout, folder)];
    return execFileSync(toolPath("kubectl"), args, { encoding: "utf8", timeout: 60_000 });
  }

  /** Returns the Helm values in a file of the clone. */
  valuesIn(file: string): unknown {
    return at(parse(this.read(file)), ...VALUES);
  }

  /** Edits the files as the section "After the last cluster" of docs/delivery.md says, and pushes the commit. */
  async moveValuesIntoBase(): Promise<void> {
    const files = [BASE_RELEASE, ...this.overlays.map(patchOf)];
    const [base, ...patches] = files.map((file): Document => parseDocument(this.read(file)));
    const values = this.overlays.map((overlay) => this.valuesIn(patchOf(overlay)));
    for (const { path, value } of commonValues(values, VALUES)) {
      base!.setIn(path, value);
      for (const patch of patches) patch.deleteIn(path);
    }
    for (const [index, document] of [base!, ...patches].entries())
      writeFileSync(join(this.checkout, files[index]!), document.toString({ lineWidth: 0 }));
    await this.commit("Move the values for Raft into the base");
    await git(this.checkout, "push", "--quiet", "origin", MAIN);
  }

  private read(file: string): string {
    return readFileSync(join(this.checkout, file), "utf8");
  }

  private write(file: string, ...objects: readonly object[]): void {
    const path = join(this.checkout, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, objects.map((object) => stringify(object, { lineWidth: 0 })).join("---\n"));
  }

  private async commit(message: string): Promise<void> {
    await git(this.checkout, "add", "--all");
    await git(this.checkout, "commit", "--quiet", `--message=${message}`);
  }
}

function kustomization(fields: object): object {
  return { apiVersion: "kustomize.config.k8s.io/v1beta1", kind: "Kustomization", ...fields };
}

/** Lists the values that are equal in all of these trees. A list counts as one value. */
function commonValues(trees: readonly unknown[], path: string[]): { path: string[]; value: unknown }[] {
  const [first] = trees;
  if (!isMap(first))
    return trees.every((tree) => isDeepStrictEqual(tree, first)) ? [{ path, value: first }] : [];
  return Object.keys(first).flatMap((key) =>
    commonValues(
      trees.map((tree) => (isMap(tree) ? tree[key] : undefined)),
      [...path, key],
    ),
  );
}
