import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot.ts";
import { dutiesAfterLand } from "../../../../components/gate/status/duties.ts";
import { dutyLines } from "../../../../components/gate/status/statusText.ts";
import { configOf, STATEFUL_SET } from "../../../support/fixtures/gateFixture.ts";
import { landed } from "../../../support/fixtures/movedStates.ts";
import { readStatus } from "../../../../components/cli/statusCommand.ts";

async function linesFor(values: Record<string, unknown>, fixture = landed()): Promise<string[]> {
  const duties = dutiesAfterLand(await fixture.readState(), configOf(values));
  return dutyLines(duties, { stack: "prod", namespace: "openbao", installed: true });
}

describe("the list of what the user must do after stage land", () => {
  it("is in the manual word for word", async () => {
    const lines = await linesFor({
      delivery: "helm",
      valuesFile: "openbao-raft-values.yaml",
      unseal: "people",
    });
    assert.ok(
      readFileSync(join(PROJECT_ROOT, "docs/migrating.md"), "utf8").includes(lines.join("\n")),
      lines.join("\n"),
    );
  });

  for (const [title, values, words] of [
    [
      "refers to the printed values and to the key Secret with the default config",
      {},
      /land has printed them.* from Secret openbao-unseal: +npx \S+ unseal prod$/,
    ],
    [
      "names the file in Git that has the values if a checkout is configured",
      { git: { checkout: ".", helmRelease: "release.yaml", branch: "raft" } },
      /They are in Git, in release.yaml\./,
    ],
    [
      "refers to the tool that deploys the chart with delivery external",
      { delivery: "external", valuesFile: "asked.yaml" },
      /in the tool that deploys the chart/,
    ],
    [
      "names the key file if the config key keyFile is set",
      { keyFile: "init.json" },
      /takes the key from .*init.json/,
    ],
    [
      "omits the warning against unsealing through a Service if there is one replica",
      { replicas: 1 },
      /does that\. This command/,
    ],
  ] as const)
    it(title, async () => assert.match((await linesFor(values)).join(" "), words));

  for (const [script, words] of [
    ['bao operator unseal "$KEY"', /^Keep the postStart hook, which unseals/],
    ['bao operator unseal -address=http://127.0.0.1:8200 "$KEY"', /^Keep the postStart hook, which unseals/],
    ['bao operator unseal -address=http://openbao:8200 "$KEY"', /^Unseal every server/],
    ["sleep 1", /^Unseal every server/],
  ] as const)
    it(`says to ${words.source.includes("Keep") ? "keep the postStart hook as the unsealer" : "unseal every server by other means"} if the postStart hook is ${script}`, async () => {
      const lifecycle = { postStart: { exec: { command: ["sh", "-c", script] } } };
      const containers = [{ name: "openbao", image: "openbao:2.4.0", lifecycle }];
      const fixture = landed().patch(STATEFUL_SET, { spec: { template: { spec: { containers } } } });
      const { duties } = await readStatus(configOf(), fixture.access, "prod", true);
      assert.match(duties!.at(-1)!.text, words);
    });

  it("asks nobody to unseal a server with auto-unseal", async () => {
    const fixture = landed();
    for (const { seal } of Object.values(fixture.servers)) seal["type"] = "transit";
    assert.match((await linesFor({}, fixture)).join(" "), /2\. Keep the auto-unseal key.* status prod$/);
  });
});
