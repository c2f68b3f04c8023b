// The clients of one run of the program, which fails or dies at one of its calls.
import { KubeError, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { OpenBaoUnreachable } from "../../../components/openbao/openBaoClient.ts";
import { helmChild } from "../fakes/helmChild.ts";
import { manifestOf, type SimulatedCluster } from "./simulatedCluster.ts";

export const FAULTS = ["dies", "is refused", "loses the reply"] as const;

export interface Fault {
  readonly kind: (typeof FAULTS)[number];
  /** The index of the call, or a pattern that matches it. */
  readonly call: number | RegExp;
}

export class FaultyProcess {
  /** Each call, such as "stop: remove /api/v1/...". */
  readonly calls: string[] = [];
  step = "";
  readonly kube: KubeClient;
  /** True if the fault has hit a request for a Job or a pod after the journal had recorded why the step ends. */
  hasFailedInCleanUp = false;
  private isDead = false;
  private onDeath!: (error: Error) => void;
  readonly death = new Promise<never>((_, reject) => (this.onDeath = reject));
  private readonly cluster: SimulatedCluster;
  private readonly fault: Fault | undefined;

  constructor(cluster: SimulatedCluster, fault?: Fault) {
    this.cluster = cluster;
    this.fault = fault;
    const status = fault?.kind === "is refused" ? 403 : 0;
    this.kube = this.watched(cluster.kube, () => new KubeError("planted", status, "Planted"));
  }

  readonly bao = (pod: string) =>
    this.watched(this.cluster.servers.client(pod), () => new OpenBaoUnreachable("planted"));

  /** After this, no call has an effect or returns, so no clean-up runs. */
  end(): void {
    this.isDead = true;
  }

  spawnHelm(args: readonly string[]) {
    return helmChild(async (values, print) => {
      const release = () => JSON.stringify({ manifest: manifestOf(JSON.parse(values) as object) });
      print(args[0] === "version" ? "v3.19.5" : release());
      if (args[0] === "version" || args.includes("--dry-run=server")) return;
      for (const request of this.cluster.helmUpgrade(JSON.parse(values) as never))
        await this.call("helm upgrade", request, Error);
    });
  }

  private watched<Client extends object>(client: Client, failure: () => Error): Client {
    return new Proxy(client, {
      get: (target, name) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== "function" || name === "close") return member;
        return (...args: unknown[]) => {
          const words = [String(name), ...args.filter((one) => typeof one === "string")];
          return this.call(words.join(" "), () => member.apply(target, args), failure);
        };
      },
    });
  }

  private async call(name: string, send: () => unknown, failure: () => Error): Promise<unknown> {
    if (this.isDead) return new Promise(() => undefined);
    const index = this.calls.push(`${this.step}: ${name}`) - 1;
    const { call } = this.fault ?? {};
    const kind =
      (call instanceof RegExp ? call.test(this.calls[index]!) : call === index) && this.fault?.kind;
    if (kind === "dies") {
      this.end();
      this.onDeath(new Error("the run has died"));
      return new Promise(() => undefined);
    }
    if (kind && /\/(jobs|pods)\b/.test(name)) this.hasFailedInCleanUp = await this.cluster.hasRecordedEnd();
    const reply = kind === "is refused" ? undefined : await send();
    if (kind) throw failure();
    return reply;
  }
}
