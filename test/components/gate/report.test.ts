import assert from "node:assert/strict";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { runGate } from "../../../components/gate/gate.ts";
import { formatReport } from "../../../components/gate/report.ts";
import { placeOf, statusOf } from "../../../components/gate/status/status.ts";
import {
  helmFixture,
  inProduction,
  NS,
  openPolicy,
  SECRET,
  standaloneFixture,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import { sealedInCutover } from "../../support/fixtures/movedStates.ts";

const TARGET = { stack: "prod", context: "eu" };

async function reportOf(fixture: GateFixture, values: Record<string, unknown>): Promise<string> {
  const { report, state, config } = await runGate(
    parseConfig({ stage: "network", ...values }),
    fixture.access,
  );
  return formatReport({
    ...report,
    status: statusOf(state, config, TARGET),
    place: placeOf(config, TARGET),
  });
}

const problemsIn = (text: string) =>
  [...(/Fix these first:\n([^]*?)\n\n/.exec(text)?.[1] ?? "").matchAll(/^- ([-\w]+):/gm)].map(([, id]) => id);

describe("the gate's report of a stack", () => {
  it("begins with the context, namespace and release, and ends with the next command", async () => {
    const lines = (await reportOf(standaloneFixture(), {})).split("\n");
    assert.deepEqual([lines[0], lines.at(-1)], ["eu / openbao / openbao", "  npm run stage -- prod network"]);
  });

  it("says first that OpenBao is unavailable in a cutover, and marks only the stages as done that the journal has passed", async () => {
    const text = await reportOf(sealedInCutover(), { stage: "cutover", unseal: "people" });
    assert.match(
      text,
      /^.*\nOpenBao is NOT available, .*\n3 key shares are needed.*\n {2}kubectl .* bao operator unseal\n/,
    );
    assert.match(text, /backup +the stage is done\n +cutover +nothing to check/);
  });

  it("checks the token and the rehearsal evidence in the first preview, even if stage network has no port to open", async () => {
    const fixture = inProduction(openPolicy(standaloneFixture()), { fault: "no rehearsal is named" });
    fixture.servers["openbao-0"]!.token = "s.anotherTokenOfTheServer01";
    assert.deepEqual(problemsIn(await reportOf(fixture, {})), ["rehearsal-evidence", "token-rights"]);
  });

  it("has only two findings for a wrong release, key Secret and delivery, with commands that set the right names", async () => {
    const fixture = helmFixture();
    fixture.kube.put(`${NS}/secrets/openbao-keys`, { data: fixture.kube.peek(SECRET)!["data"] }).drop(SECRET);
    const text = await reportOf(fixture, { release: "vault", delivery: "flux" });
    assert.deepEqual(problemsIn(text), ["key-secret-present", "stateful-set-exists"]);
    assert.match(text, /^ +pulumi config set --stack prod --plaintext openbao-migration:release openbao$/m);
    assert.match(
      text,
      /^ +pulumi config set-all --stack prod --path --plaintext openbao-migration:keySecret.name=openbao-keys /m,
    );
  });
});
