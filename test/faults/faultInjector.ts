import type { V1Pod } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { copyStatusOf } from "../../components/cluster/copyContainer.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath } from "../../components/cluster/paths.ts";
import { claimVolume, volumeFolder } from "../../rehearsal/cluster/claimVolume.ts";
import { nodeLayouts, type NodeLayout } from "../../rehearsal/cluster/layout.ts";
import { cordonAndEvict } from "../../rehearsal/cluster/cordon.ts";
import { stopDns } from "./inject/dns.ts";
import { healInjected } from "./inject/heal.ts";
import { stopKeyServer } from "./inject/keyServer.ts";
import { killNode } from "./inject/killNode.ts";
import { slowNode } from "./inject/latency.ts";
import { cutNode } from "../../rehearsal/cluster/packetFilter.ts";
import { resumeRelease } from "./inject/resumed.ts";
import { breakAuditPath, fillFileSystem, fillVolume } from "./inject/volumes.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { cutOf, CLUSTER_FAULT_RECORDS, type ClusterFault } from "./clusterFault.ts";

const POD = "openbao-0";
const COPY_SECONDS = 60;

/** The actions that break and repair the cluster. A test can replace them. */
export interface InjectorActions {
  cut(node: NodeLayout, what: NonNullable<ReturnType<typeof cutOf>>): Promise<void>;
  slow(node: NodeLayout): Promise<void>;
  killNode(node: NodeLayout): Promise<void>;
  breakAudit(volume: string): void;
  fill(volume: string): number;
  fillAudit(volume: string): number;
  heal(kube: KubeClient): Promise<void>;
}

const REAL: InjectorActions = {
  cut: cutNode,
  slow: slowNode,
  killNode,
  breakAudit: breakAuditPath,
  fill: fillVolume,
  fillAudit: fillFileSystem,
  heal: healInjected,
};

/** Injects one cluster fault when it is due, and repairs it afterwards. */
export class FaultInjector {
  private brokenAt: number | undefined;
  private healed = false;
  private readonly kube: KubeClient;
  private readonly what: ClusterFault;
  private readonly deeds: InjectorActions;
  private readonly now: () => number;

  constructor(
    kube: KubeClient,
    what: ClusterFault,
    deeds: InjectorActions = REAL,
    now: () => number = Date.now,
  ) {
    this.kube = kube;
    this.what = what;
    this.deeds = deeds;
    this.now = now;
  }

  get broken(): boolean {
    return this.brokenAt !== undefined;
  }

  /** Is called repeatedly during the run. @param due whether the run has reached the fault */
  async tick(due: boolean): Promise<void> {
    if (this.brokenAt === undefined) {
      if (!due) return;
      this.brokenAt = this.now();
      return await this.break();
    }
    const { lasts } = CLUSTER_FAULT_RECORDS[this.what];
    if (lasts !== "run" && this.now() >= this.brokenAt + lasts * 1000) await this.heal();
  }

  /** Repairs the fault, unless it was never injected or is already repaired. */
  async heal(): Promise<void> {
    if (this.brokenAt === undefined || this.healed) return;
    await this.deeds.heal(this.kube);
    this.healed = true;
  }

  private async break(): Promise<void> {
    const cut = cutOf(this.what);
    if (this.what === "audit-off")
      return this.deeds.breakAudit(await volumeFolder(this.kube, `audit-${POD}`));
    if (this.what === "audit-off-standby")
      return this.deeds.breakAudit(await volumeFolder(this.kube, `audit-${await this.standby()}`));
    if (this.what === "audit-full")
      return void this.deeds.fillAudit(await volumeFolder(this.kube, `audit-${await this.standby()}`));
    if (this.what === "flux-resumed") return await resumeRelease(this.kube);
    if (this.what === "dns-off") return await stopDns(this.kube);
    if (this.what === "key-server-off") return await stopKeyServer(this.kube);
    if (CLUSTER_FAULT_RECORDS[this.what].smallVolumes === true)
      return void this.deeds.fill(await volumeFolder(this.kube, `data-${POD}`));
    const layouts = nodeLayouts();
    if (this.what === "net-slow") return void (await Promise.all(layouts.map(this.deeds.slow)));
    const node = await this.nodeOfServer();
    if (this.what === "drain") return await cordonAndEvict(this.kube, node, SOURCE_NAMESPACE);
    const layout = layouts.find(({ name }) => name === node);
    if (layout === undefined) throw new Error(`node "${node}" is none of the rehearsal's`);
    if (cut === undefined) {
      if (this.what === "node-off") await this.waitForCopy();
      return await this.deeds.killNode(layout);
    }
    await this.deeds.cut(layout, cut);
    const another = layouts.find((one) => one !== layout);
    if (this.what === "two-nodes" && another !== undefined) await this.deeds.cut(another, cut);
  }

  /** Waits until the init container has started, because the pod may not exist yet when step carry begins. */
  private async waitForCopy(): Promise<void> {
    const hasStarted = (pod: V1Pod | undefined) => {
      const { running, terminated } = copyStatusOf(pod)?.state ?? {};
      return (running ?? terminated) !== undefined;
    };
    const wait = { what: `${POD} to copy the data`, timeoutSeconds: COPY_SECONDS };
    await this.kube.waitFor<V1Pod & KubeObject>(podsPath(SOURCE_NAMESPACE), POD, hasStarted, wait);
  }

  /** Finds a standby by its label, because any server may be the leader after the failover test. */
  private async standby(): Promise<string> {
    const pods = await this.kube.list<V1Pod & KubeObject>(`/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`, {
      labelSelector: "component=server,openbao-active=false",
    });
    const name = pods[0]?.metadata?.name;
    if (name === undefined) throw new Error("no pod says that it is a standby");
    return name;
  }

  /**
   * Returns the first server's node. If the pod does not exist during the cutover, its volume names the node.
   */
  private async nodeOfServer(): Promise<string> {
    const pods = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`;
    const placed = (await this.kube.find<V1Pod & KubeObject>(`${pods}/${POD}`))?.spec?.nodeName;
    if (placed !== undefined) return placed;
    const { spec } = await claimVolume(this.kube, `data-${POD}`);
    const [term] = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
    const node = term?.matchExpressions?.[0]?.values?.[0];
    if (node === undefined) throw new Error(`the volume of data-${POD} names no node`);
    return node;
  }
}
