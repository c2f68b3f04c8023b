// The most common public installation: an app of apps in Argo CD, the chart's defaults with an HTTPRoute, room for one
// server, a volume with the reclaim policy Delete, and five key shares. The official chart is taken from OPENBAO_CHART;
// without it, the stand-in.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { nameOf } from "../../../components/cluster/fields.ts";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { isSynced, SERVER_APPLICATION, waitForApplication } from "../../../rehearsal/argoCd/applications.ts";
import { installArgoCd, startArgoCd } from "../../../rehearsal/argoCd/controller.ts";
import { publishForArgoCd } from "../../../rehearsal/argoCd/gitRepository.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { applicationsIn } from "../../../rehearsal/objects/gitOps.ts";
import { setReclaimPolicy } from "../../../rehearsal/objects/namespaces.ts";
import { parseSeal } from "../../../rehearsal/options/seal.ts";
import type { InitReply } from "../../../rehearsal/source/initialise.ts";
import { gitAs, makePlatformCheckout } from "../../../rehearsal/source/platformCheckout.ts";
import { VALUES_FILE } from "../../../rehearsal/source/platformFiles.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import { fileStorageChart } from "../onCluster/fileStorageChart.ts";
import { fill, removeProduction } from "../onCluster/productionServer.ts";
import { tempFolder } from "../tempFolder.ts";

export const PASSWORD = "plum-in-the-shop";

export class TypicalInstallation {
  readonly server: { readonly namespace: string; readonly release: string };
  readonly argoNamespace: string;
  /** The repository that Argo CD follows. Every user of this machine may push to it. */
  bare = "";
  keys!: InitReply;
  /** Why the stand-in runs in place of the real Argo CD, if it does. */
  obstacle: string | undefined;
  private argoCd: { stop(): Promise<void> } | undefined;
  private readonly kube: KubeClient;

  constructor(kube: KubeClient, namespace: string) {
    this.kube = kube;
    this.server = { namespace, release: "openbao" };
    this.argoNamespace = `${namespace}-argocd`;
  }

  async install(): Promise<void> {
    const { kube, server, argoNamespace: namespace } = this;
    const folder = tempFolder("typical");
    const repository = await this.publish(folder);
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata: { name: server.namespace } });
    await installCrds(kube.config, join(import.meta.dirname, "gatewayApi"));
    this.obstacle = await installArgoCd(kube, console.log);
    const isReal = this.obstacle === undefined;
    const settings = { kubeconfig: kubeconfigPath(), namespace, logFolder: folder, log: console.log };
    this.argoCd = await startArgoCd(kube, isReal ? "real" : "stand-in", settings);
    // The stand-in does not support an app of apps.
    await kube.create(applicationsIn(namespace), isReal ? repository.parent : repository.server);
    await waitForApplication(kube, { name: SERVER_APPLICATION, namespace }, "to be synced", isSynced);
    this.keys = await fill(kube, server, parseSeal("people:5/3")!, PASSWORD);
    await setReclaimPolicy(kube, server.namespace, "Delete");
  }

  async remove(): Promise<void> {
    await this.argoCd?.stop();
    for (const namespace of [this.argoNamespace, this.server.namespace])
      await removeProduction(this.kube, namespace);
  }

  private async publish(folder: string) {
    const checkout = join(folder, "platform");
    await makePlatformCheckout(checkout, { delivery: "argocd" });
    const [node] = await this.kube.list<KubeObject>("/api/v1/nodes");
    const { chart, server: storage } = fileStorageChart(folder);
    const server = {
      ...storage,
      nodeSelector: { "kubernetes.io/hostname": nameOf(node) },
      gateway: { httpRoute: { enabled: true, hosts: ["bao.example.test"], parentRefs: [{ name: "front" }] } },
      // The rest is what the throw-away cluster needs.
      image: { tag: "2.4.0", pullPolicy: "IfNotPresent" },
      dataStorage: { size: "1Gi" },
      authDelegator: { enabled: false },
      readinessProbe: { timeoutSeconds: 25 },
    };
    const namespaces = { namespace: this.argoNamespace, destination: this.server.namespace };
    const repository = await publishForArgoCd(checkout, chart, folder, namespaces);
    writeFileSync(
      join(checkout, VALUES_FILE),
      stringify({ openbao: { injector: { enabled: false }, server } }),
    );
    const git = gitAs("Platform");
    await git(checkout, "commit", "--quiet", "--all", "--message=Set the Helm values of OpenBao");
    await git(checkout, "push", "--quiet", "origin", "main");
    this.bare = repository.bare;
    execFileSync("chmod", ["a+rx", folder, join(this.bare, "..")]);
    execFileSync("chmod", ["-R", "a+rwX", this.bare]);
    return repository;
  }
}
