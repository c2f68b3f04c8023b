// One installation of a SharedRepository, in a namespace that stands for its cluster.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { at } from "../../../components/cluster/fields.ts";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { readKeySecret } from "../../../components/openbao/keys/keySecret.ts";
import { sealStatus } from "../../../components/openbao/openBaoStatus.ts";
import { releasesPath } from "../../../components/release/flux/fluxFacts.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/layout.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";
import { waitFor } from "../../../rehearsal/cluster/waitFor.ts";
import { KEY_SECRET } from "../../../rehearsal/objects/names.ts";
import { collectionOf } from "../../../rehearsal/objects/namespaces.ts";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { secret } from "../../../rehearsal/source/sourceSecrets.ts";
import { isReady, type Pod } from "../../../rehearsal/source/sourceServer.ts";
import { ENTRIES, fillWithKeySecret } from "../onCluster/productionServer.ts";
import type { OverlayApplier } from "./overlayApplier.ts";
import type { Overlay } from "./sharedRepository.ts";

const RELEASE = "openbao";
const POD = `${RELEASE}-0`;
const READY_SECONDS = 300;

export class Installation implements Overlay {
  readonly folder: string;
  readonly namespace: string;
  readonly stack: PulumiStack;
  private readonly password = randomBytes(12).toString("hex");
  private readonly kube: KubeClient;
  readonly name: string;
  readonly ownValues: object | undefined;

  constructor(kube: KubeClient, runDir: string, name: string, replicas: number, ownValues?: object) {
    this.kube = kube;
    this.name = name;
    this.ownValues = ownValues;
    this.folder = `overlays/${name}`;
    this.namespace = `${name}-${randomBytes(2).toString("hex")}`;
    const config = { namespace: this.namespace, replicas };
    this.stack = new PulumiStack({
      runDir: join(runDir, name),
      kubeconfig: kubeconfigPath(),
      config,
      log: console.log,
    });
  }

  /** Installs the server from its overlay, and fills it. */
  async install(applier: OverlayApplier): Promise<void> {
    const { kube, namespace, password } = this;
    const metadata = { name: namespace, labels: { [REHEARSAL_LABEL]: "true" } };
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata });
    const ca = secret(namespace, "company-ca", { "ca.crt": "unused" });
    await kube.create(collectionOf(ca), ca);
    await applier.apply(this);
    await fillWithKeySecret(kube, namespace, password);
    await this.waitForHelm();
  }

  /** Waits until Helm has applied the HelmRelease as it is now, and returns the HelmRelease's generation. */
  async waitForHelm(): Promise<number | undefined> {
    const isApplied = (seen: KubeObject | undefined): boolean => {
      const conditions = (at(seen, "status", "conditions") ?? []) as { type: string; status: string }[];
      const isCurrent = at(seen, "status", "observedGeneration") === seen?.metadata?.generation;
      return isCurrent && conditions.some(({ type, status }) => type === "Ready" && status === "True");
    };
    const wait = { what: `the HelmRelease of ${this.name} to be ready`, timeoutSeconds: READY_SECONDS };
    await this.kube.waitFor(releasesPath(this.namespace), RELEASE, isApplied, wait);
    return (await this.kube.get(`${releasesPath(this.namespace)}/${RELEASE}`)).metadata?.generation;
  }

  /** Returns the uid and the restart counts of each server pod. */
  async pods(): Promise<string[]> {
    const pods = await this.kube.list<KubeObject>(podsPath(this.namespace), {
      labelSelector: "component=server",
    });
    return pods.map(
      (pod) => `${pod.metadata?.uid} ${at(pod, "status", "containerStatuses", 0, "restartCount")}`,
    );
  }

  /** Deletes the first server's pod, and waits until its successor is ready. */
  async restart(): Promise<void> {
    const pods = podsPath(this.namespace);
    const old = (await this.kube.get(`${pods}/${POD}`)).metadata?.uid;
    await this.kube.remove(`${pods}/${POD}`);
    await this.kube.waitFor<Pod>(pods, POD, (seen) => seen?.metadata?.uid !== old && isReady(seen), {
      what: `the new pod of ${this.name} to be ready`,
      timeoutSeconds: READY_SECONDS,
    });
  }

  /** Waits until the first server serves, and returns its storage type and the number of secrets that it has lost. */
  async content(): Promise<{ storage: string | undefined; lost: number }> {
    const { kube, namespace } = this;
    const { rootToken: token } = await readKeySecret(kube, namespace, KEY_SECRET);
    const bao = openBaoInPod(kube, { namespace, release: RELEASE }, POD);
    try {
      await waitFor(`${bao.where} to serve`, READY_SECONDS, async () => {
        const { status } = await bao.request("GET", "/v1/sys/mounts", { token });
        if (status !== 200) throw new Error(JSON.stringify(await sealStatus(bao)));
        return true;
      });
      let lost = 0;
      for (let n = 0; n < ENTRIES; n++) {
        const { body } = await bao.request("GET", `/v1/shop/db-${n}`, { token });
        if (at(body, "data", "password") !== this.password) lost++;
      }
      return { storage: (await sealStatus(bao)).storageType, lost };
    } finally {
      bao.close();
    }
  }
}
