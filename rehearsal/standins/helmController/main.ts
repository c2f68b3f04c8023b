/*
 * A stand-in for Flux's helm-controller, for rehearsals on machines that cannot download the real one. Never
 * use it in production or together with the real controller, because both would act on the same objects.
 *
 * It requires the HelmRelease and HelmRepository CustomResourceDefinitions, and the environment variables
 * KUBECONFIG, REHEARSAL_HELM (the helm binary), REHEARSAL_CHARTS_DIR (a folder with one subfolder per chart)
 * and REHEARSAL_READY_FILE.
 *
 * It writes its pid to the ready file once it has listed all HelmReleases, and runs until SIGTERM or SIGINT.
 */
import { mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { ClusterAccess } from "./clusterAccess.ts";
import { reconcileRelease } from "./reconcileRelease.ts";
import { ReleaseQueue } from "./releaseQueue.ts";
import { Helm } from "./runHelm.ts";
import { watchHelmReleases } from "./watchHelmReleases.ts";

function fromEnvironment(name: string): string {
  const value = process.env[name];
  if (!value)
    throw new Error(
      `found no ${name} in the environment, expected a path: see rehearsal/standins/helmController`,
    );
  return value;
}

async function main(): Promise<void> {
  const kubeconfig = fromEnvironment("KUBECONFIG");
  const readyFile = fromEnvironment("REHEARSAL_READY_FILE");
  const chartsDir = fromEnvironment("REHEARSAL_CHARTS_DIR");
  const config = new KubeConfig();
  config.loadFromFile(kubeconfig);
  // Give Helm an empty home folder, so that the user's Helm plugins and repositories have no effect.
  using helmHome = mkdtempDisposableSync(join(tmpdir(), "rehearsal-helm-"));
  const helm = new Helm(fromEnvironment("REHEARSAL_HELM"), kubeconfig, helmHome.path);
  const tools = { cluster: new ClusterAccess(config), helm, chartsDir };
  const queue = new ReleaseQueue(
    (namespace, name) => reconcileRelease(tools, namespace, name),
    console.error,
  );
  const stop = new AbortController();
  for (const signal of ["SIGTERM", "SIGINT"] as const) process.once(signal, () => stop.abort());
  try {
    await watchHelmReleases(
      config,
      stop.signal,
      (release) => queue.changed(release),
      () => writeFileSync(readyFile, `${process.pid}\n`),
    );
    helm.interrupt();
    await queue.stop();
  } finally {
    rmSync(readyFile, { force: true });
  }
}

main().then(
  () => process.exit(0),
  (error: Error) => {
    console.error(error.message);
    process.exit(1);
  },
);
