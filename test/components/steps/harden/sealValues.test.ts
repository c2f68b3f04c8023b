import assert from "node:assert/strict";
import { land } from "../../../../components/checkout/landing.ts";
import { sealValues } from "../../../../components/steps/harden/sealValues.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../../components/run/step.ts";
import { STATIC } from "../../../../rehearsal/source/sealValues.ts";
import { LandingCheckout } from "../../../support/fixtures/landingCheckout.ts";
import { StepFixture, RELEASE, STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { awaitsMerge } from "../../../support/refuses.ts";

const NS = "/api/v1/namespaces/openbao";
const OWNER = "/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/infra";
const SOURCE = "/apis/source.toolkit.fluxcd.io/v1/namespaces/flux-system/gitrepositories/flux-system";

type Values = {
  server: { ha: { raft: { config: string } }; postStart?: string[]; volumes: { secret?: object }[] };
};

/** A migration after stage land. Its chart is rendered again whenever the values change. */
class Landed {
  readonly fixture = new StepFixture("seal-values");
  context!: AnyContext;
  checkout!: LandingCheckout;

  async make(strategy = "OnDelete"): Promise<this> {
    this.checkout = await LandingCheckout.make();
    const { checkout, branch, helmRelease, variables, replicasVariable } = this.checkout.plan;
    const { values } = await land(this.checkout.plan);
    const git = { checkout, branch, helmRelease, replicasVariable, push: false };
    const harden = { seal: { stanza: STATIC }, keepKeyIn: "key" };
    const { context, kube } = this.fixture;
    this.context = {
      ...context,
      input: { ...context.input, harden, git: { ...git, variables: variables! } },
    };
    this.fixture.release(values).statefulSet(3);
    this.render(values as Values, strategy);
    kube.onWrite(({ path }) => {
      if (path === RELEASE) this.render(this.live, strategy);
    });
    return this;
  }

  get live(): Values {
    return this.fixture.kube.peek<{ spec: { values: Values } }>(RELEASE)!.spec.values;
  }

  render({ server }: Values, type: string): void {
    const { kube } = this.fixture;
    const config = { "extraconfig-from-values.hcl": server.ha.raft.config };
    kube.put(`${NS}/configmaps/openbao-config`, { data: config });
    const set = kube.peek<{ spec: object }>(STATEFUL_SET)!;
    const { postStart, volumes } = server;
    const hook = postStart && { lifecycle: { postStart: { exec: { command: postStart } } } };
    const template = { spec: { volumes, containers: [{ name: "openbao", ...hook }] } };
    kube.put(STATEFUL_SET, { ...set, spec: { ...set.spec, template, updateStrategy: { type } } } as never);
  }

  /** Simulates that Flux's source is at this commit. */
  follow(commit: string): void {
    const sourceRef = { kind: "GitRepository", name: "flux-system" };
    this.fixture.kube.put(OWNER, { metadata: { name: "infra" }, spec: { sourceRef } } as never);
    const artifact = { revision: `main@sha1:${commit}` };
    this.fixture.kube.put(SOURCE, { spec: { suspend: true }, status: { artifact } } as never);
  }
}

describe("step seal-values (I45, F69)", () => {
  let landed: Landed;
  beforeEach(() => (landed = new Landed()));
  const branch = () => landed.checkout.git("rev-parse", "openbao-raft-harden");

  it("commits the values with the new seal, and writes them directly to a HelmRelease that no Kustomization manages", async () => {
    const { context, checkout } = await landed.make();
    assert.equal((await runPhases(sealValues, context)).result, "done");
    assert.match(landed.live.server.ha.raft.config, /seal "static"/);
    assert.equal(landed.live.server.postStart, undefined);
    assert.match(checkout.git("show", `${branch()}:${checkout.plan.helmRelease}`), /seal "static"/);
    assert.equal((await runPhases(sealValues, context)).result, "already-done");
  });

  it("leaves a HelmRelease that Flux applies from Git unchanged, and waits for the merge and then for Flux", async () => {
    const { context, checkout, fixture } = await landed.make();
    landed.follow(checkout.git("rev-parse", "HEAD"));
    const labels = Object.fromEntries(
      [
        ["name", "infra"],
        ["namespace", "flux-system"],
      ].map(([key, value]) => [`kustomize.toolkit.fluxcd.io/${key}`, value]),
    );
    await fixture.kube.mergePatch(RELEASE, { metadata: { labels } });
    await awaitsMerge(
      runPhases(sealValues, context),
      /Merge branch openbao-raft-harden unless you have done so\./,
      /prod harden$/,
    );
    assert.doesNotMatch(landed.live.server.ha.raft.config, /seal/);
    landed.follow(branch());
    await assert.rejects(runPhases(sealValues, context), /Flux to apply the values/);
  });

  it("refuses if the update strategy is RollingUpdate, because the new values would restart the servers", async () => {
    const { context } = await landed.make("RollingUpdate");
    await assert.rejects(runPhases(sealValues, context), /updateStrategy RollingUpdate/);
    assert.doesNotMatch(landed.live.server.ha.raft.config, /seal/);
  });
});
