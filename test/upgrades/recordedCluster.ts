// Puts a recorded point into the fakes of Kubernetes and OpenBao, and into a Git checkout.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { textAt } from "../../components/cluster/fields.ts";
import { Journal } from "../../components/cluster/journal.ts";
import { configKey } from "../../components/config/configSchema.ts";
import type { ClusterAccess } from "../../components/gate/read/clusterState.ts";
import { readKeys, readToken } from "../../components/openbao/keys/keySource.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import type { AnyContext } from "../../components/run/step.ts";
import { checkoutIn } from "../../rehearsal/source/platformCheckout.ts";
import { isolatedGitEnv } from "../../rehearsal/tools/isolatedGit.ts";
import { FakeKube } from "../support/fakes/fakeKube.ts";
import { FakeOpenBao, fakeServer, intercepted } from "../support/fakes/fakeOpenBao.ts";
import { NS, SECRET } from "../support/fixtures/gateFixture.ts";
import { PLACE } from "../support/printed.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { RUN_FOLDER, type RecordedPoint } from "./record.ts";

/** The user continues after the Lease of a killed run has expired. */
const LATER_MS = 600_000;

export function keyOf({ objects }: RecordedPoint, name: "unseal-key" | "root-token"): string {
  return atob(textAt(objects[SECRET], "data", name) ?? "");
}

export class RecordedCluster {
  readonly kube = new FakeKube();
  /** The stack's config, without the prefix of its keys. */
  readonly config: Record<string, unknown>;
  readonly journal = new Journal(this.kube, "openbao", "today");
  private readonly record: RecordedPoint;
  private readonly folder = tempFolder("replay");

  constructor(recorded: RecordedPoint) {
    this.record = JSON.parse(JSON.stringify(recorded).replaceAll(RUN_FOLDER, this.folder)) as RecordedPoint;
    const { objects, servers, config, repository } = this.record;
    this.config = Object.fromEntries(
      Object.entries(config).map(([key, value]) => [key.slice(configKey("").length), value]),
    );
    for (const [path, object] of Object.entries(objects)) this.kube.put(path, { ...object });
    for (const [pod, { log }] of Object.entries(servers))
      this.kube.answer("text", `${NS}/pods/${pod}/log`, () => log);
    this.kube
      .serve("/apis/monitoring.coreos.com/v1/namespaces/openbao/prometheusrules")
      .answer("get", "/version", () => ({ gitVersion: "v1.34.3" }))
      .answer("create", /selfsubjectaccessreviews$/, () => ({ status: { allowed: true } }));
    const bundle = join(this.folder, "platform.bundle");
    writeFileSync(bundle, repository, "base64");
    this.git("init", "--quiet", "--initial-branch=main", checkoutIn(this.folder));
    for (const words of [
      ["fetch", "--quiet", "--update-head-ok", bundle, "refs/*:refs/*"],
      ["reset", "--quiet", "--hard"],
      ["config", "user.name", "Operator"],
      ["config", "user.email", "operator@rehearsal.example"],
    ])
      this.git("-C", checkoutIn(this.folder), ...words);
  }

  get access(): ClusterAccess {
    const now = new Date(Date.parse(this.record.time) + LATER_MS);
    return {
      kube: this.kube,
      openBao: this.bao,
      provenServer: async (pod) => this.bao(pod),
      now,
      retryMs: 0,
    };
  }

  context(input: AnyContext["input"]): AnyContext {
    const { kube, journal, bao } = this;
    return {
      input,
      kube,
      journal,
      bao,
      place: PLACE,
      startedJobs: new Set(),
      lease: { holder: "today", value: 1, assertHeld: () => Promise.resolve() },
      keys: () => readKeys(kube, input),
      token: () => readToken(kube, input),
      log: () => undefined,
    };
  }

  commits(): string {
    return this.git("-C", checkoutIn(this.folder), "rev-list", "--all");
  }

  /** A server gives its recorded replies. The usual fake answers what was not recorded, such as the token's rights. */
  private readonly bao = (pod: string): OpenBao => {
    const { replies } = this.record.servers[pod] ?? {};
    const isLeader = replies?.["/v1/sys/health"]?.status === 200;
    const fake = {
      ...fakeServer("raft", keyOf(this.record, "root-token")),
      isLeader,
      up: replies !== undefined,
    };
    const server = { bao: () => new FakeOpenBao(pod, fake) };
    return intercepted(server, ({ method, path }) => (method === "GET" ? replies?.[path] : undefined))(pod);
  };

  private git(...words: string[]): string {
    return execFileSync("git", words, { env: isolatedGitEnv(), encoding: "utf8" });
  }
}
