// An in-memory cluster after stage land, for the commands unseal and restart. A deleted pod comes back
// sealed, with the image of the pod template.
import { answerStartTests } from "../../../support/fakes/startTests.ts";
import type { CommandContext } from "../../../../components/cli/commandContext.ts";
import { Journal } from "../../../../components/cluster/journal.ts";
import { readStatusFacts } from "../../../../components/gate/read/readStatusFacts.ts";
import { conceal } from "../../../../components/openbao/keys/concealed.ts";
import type { OpenBaoReply } from "../../../../components/openbao/openBaoClient.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { intercepted, type FakeServer } from "../../../support/fakes/fakeOpenBao.ts";
import { logTo } from "../../../support/printed.ts";
import {
  addPod,
  configOf,
  JOURNAL,
  journalOf,
  NS,
  raftFixture,
  ROOT_TOKEN,
  STATEFUL_SET,
} from "../../../support/fixtures/gateFixture.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";
import { StepFixture } from "../../../support/fixtures/stepContext.ts";
import { underLease } from "../../../../components/access/underLease.ts";

export const LANDED = [
  ["resume", "done"],
  ["passed-land", "done"],
] as const;
export const podPath = (n: number): string => `${NS}/pods/openbao-${n}`;

export class OperatedCluster {
  readonly fixture = raftFixture();
  readonly said: string[] = [];
  /** What was done to the servers, such as "delete 1", "key 1" and "step-down 0". */
  readonly events: string[] = [];
  /** Called after each event. */
  onEvent: (event: string) => unknown = () => undefined;
  /** The ordinals of the servers that reject the key. */
  rejecting: number[] = [];
  overrides: Partial<AnyContext> = {};
  private readonly ordinals: number[];
  private tag = "2.4.0";
  private revision = 0;
  private starts = 0;
  readonly replicas: number;

  constructor(replicas = 3) {
    this.replicas = replicas;
    const { kube } = this.fixture;
    answerStartTests(kube);
    this.ordinals = [0, 1, 2].slice(0, replicas);
    this.apply(this.tag).journal(...LANDED);
    this.fixture.patch(STATEFUL_SET, { spec: { replicas, podManagementPolicy: "OrderedReady" } });
    for (const n of [0, 1, 2].slice(replicas)) kube.drop(podPath(n));
    for (const n of this.ordinals) {
      this.server(n).peers = this.server(n).peers?.slice(0, replicas) ?? [];
      this.start(n).setSealed(n, false);
      kube.answer("remove", podPath(n), () => {
        this.start(n).record(`delete ${n}`);
        return {};
      });
    }
    this.elect(0);
  }

  server(n: number): FakeServer {
    return this.fixture.servers[`openbao-${n}`]!;
  }

  journal(...entries: (readonly [step: string, kind: string, observed?: Record<string, unknown>])[]): this {
    this.fixture.kube.put(JOURNAL, journalOf(...entries));
    return this;
  }

  /** Applies Helm values, which makes every pod outdated. */
  apply(tag: string, config: { storage?: string; more?: string } = {}): this {
    this.tag = tag;
    rendered(this.fixture, { storage: "raft", tag, ...config });
    this.fixture.patch(STATEFUL_SET, { status: { updateRevision: `rev-${++this.revision}` } });
    return this;
  }

  start(n: number): this {
    this.fixture.kube.drop(podPath(n));
    addPod(this.fixture, n);
    this.fixture.patch(podPath(n), {
      metadata: {
        uid: `start-${++this.starts}`,
        labels: { "controller-revision-hash": `rev-${this.revision}` },
      },
      spec: {
        containers: [{ name: "openbao", image: `quay.io/openbao/openbao:${this.tag}` }],
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: `data-openbao-${n}` } }],
      },
    });
    this.server(n).up = true;
    this.server(n).seal["version"] = this.tag;
    return this.setSealed(n, true);
  }

  failToPull(n: number): this {
    this.server(n).up = false;
    const containerStatuses = [
      { name: "openbao", restartCount: 0, state: { waiting: { reason: "ImagePullBackOff" } } },
    ];
    this.fixture.patch(podPath(n), { status: { phase: "Pending", containerStatuses } });
    return this.setSealed(n, true);
  }

  setSealed(n: number, sealed: boolean): this {
    this.server(n).seal["sealed"] = sealed;
    this.elect(this.ordinals.find((one) => this.server(one).isLeader));
    return this;
  }

  command(values: Record<string, unknown> = {}): CommandContext {
    const { replicas, fixture } = this;
    const config = { ...configOf({ stage: "land", replicas, ...values }), podTimeoutSeconds: 2 };
    const log = logTo(this.said);
    const ctx: AnyContext = {
      ...new StepFixture("unseal-command").with({ replicas }),
      kube: fixture.kube,
      journal: new Journal(fixture.kube, "openbao", "tester"),
      bao: intercepted(fixture, ({ pod, path }) => this.answer(Number(pod.at(-1)), path)),
      token: () => Promise.resolve(conceal(ROOT_TOKEN)),
      log,
      ...this.overrides,
    };
    const readFacts = async () => (await readStatusFacts(config, fixture.access, () => false)).facts;
    return { config, log, readFacts, withLease: (work) => work(underLease(ctx)) };
  }

  record(event: string): void {
    this.events.push(event);
    this.onEvent(event);
  }

  private answer(n: number, path: string): OpenBaoReply | undefined {
    if (path === "/v1/sys/step-down") {
      this.elect((n + 1) % this.replicas);
      this.record(`step-down ${n}`);
      return { status: 204, body: {} };
    }
    if (path !== "/v1/sys/unseal") return undefined;
    if (this.rejecting.includes(n)) return { status: 400, body: { errors: ["invalid key"] } };
    this.setSealed(n, false).record(`key ${n}`);
    return { status: 200, body: this.server(n).seal };
  }

  private elect(preferred: number | undefined): void {
    const unsealed = this.ordinals.filter((n) => this.server(n).seal["sealed"] === false);
    const leader =
      2 * unsealed.length > this.replicas
        ? (unsealed.find((n) => n === preferred) ?? unsealed[0])
        : undefined;
    for (const n of this.ordinals)
      Object.assign(this.server(n), {
        isLeader: n === leader,
        health: n === leader ? 200 : unsealed.includes(n) ? 429 : 503,
      });
  }
}
