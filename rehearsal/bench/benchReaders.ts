// Measures how long the search for other readers takes in generated repositories. It needs no cluster.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { findReaders } from "../../components/checkout/readers/findReaders.ts";
import { runCommand } from "../tools/runCommand.ts";
import { commitFiles } from "./generatedRepository.ts";

const SIZES = [1_000, 10_000, 100_000];
const RUNS = 3;
const FILES_PER_APP = 10;
const MANIFESTS = ["release", "policy", "service", "route", "settings"];
/** Makes each manifest about 2 kB. */
const SETTINGS = Array.from({ length: 60 }, (_, index) => `  setting${index}: a value of some length\n`).join(
  "",
);

function fluxKustomization(app: string, cluster: string): string {
  return `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ${app}
  namespace: flux-system
spec:
  interval: 10m
  path: ./${app === "flux-system" ? `clusters/${cluster}` : `apps/${app}/overlays/${cluster}`}
  prune: true
  sourceRef:
    kind: GitRepository
    name: flux-system
`;
}

/** Each app has a base with five manifests, and an overlay and a Flux Kustomization for each of two clusters. */
function filesOf(apps: readonly string[]): Record<string, string> {
  const files: Record<string, string> = {};
  for (const app of apps) {
    const list = MANIFESTS.map((name) => `  - ${name}.yaml\n`).join("");
    files[`apps/${app}/base/kustomization.yaml`] = `namespace: ${app}\nresources:\n${list}`;
    for (const name of MANIFESTS)
      files[`apps/${app}/base/${name}.yaml`] =
        `kind: ConfigMap\nmetadata:\n  name: ${app}-${name}\ndata:\n${SETTINGS}`;
    for (const cluster of ["staging", "production"]) {
      files[`apps/${app}/overlays/${cluster}/kustomization.yaml`] =
        `# ${app} in ${cluster}\nresources:\n  - ../../base\n`;
      files[`clusters/${cluster}/${app}.yaml`] = fluxKustomization(app, cluster);
    }
  }
  return files;
}

async function measure(folder: string, size: number): Promise<number[]> {
  const apps = [
    "flux-system",
    ...Array.from({ length: size / FILES_PER_APP - 1 }, (_, index) => `app${index}`),
  ];
  commitFiles(folder, filesOf(apps));
  const objects = apps.map((app): unknown => parse(fluxKustomization(app, "staging")));
  const here = { release: "app0", namespace: "app0", objects, owner: objects[1] };
  const files = MANIFESTS.map((name) => `apps/app0/base/${name}.yaml`);
  const seconds: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const start = performance.now();
    const found = await findReaders(folder, "main", files, here);
    seconds.push((performance.now() - start) / 1000);
    if (!found.every(({ others }) => others.length === 1 && others[0]!.includes("overlays/production")))
      throw new Error(`The search did not find exactly the production cluster: ${JSON.stringify(found)}`);
  }
  return seconds;
}

runCommand(async (words) => {
  const sizes = words.length > 0 ? words.map(Number) : SIZES;
  if (!sizes.every((size) => size >= 2 * FILES_PER_APP && size % FILES_PER_APP === 0))
    throw new Error(
      `Expected numbers of files that are multiples of 10 from 20 up, but found: ${words.join(" ")}`,
    );
  for (const size of sizes) {
    using folder = mkdtempDisposableSync(join(tmpdir(), "bench-readers-"));
    const seconds = await measure(folder.path, size);
    console.log(`${size} files: ${seconds.map((one) => `${one.toFixed(2)} s`).join(", ")}`);
  }
});
