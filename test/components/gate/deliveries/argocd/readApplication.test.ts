import assert from "node:assert/strict";
import { PIN_KEY } from "../../../../../components/release/argocd/pinnedRelease.ts";
import { ownOperation } from "../../../../../components/release/argocd/syncOperation.ts";
import { pauseSecretPath, secretData } from "../../../../../components/release/pause/pauseSecret.ts";
import { APPLICATION } from "../../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../../support/fixtures/argocdFixture.ts";
import { withRaftValues } from "../../../../support/fixtures/externalFixture.ts";
import { gateFindings } from "../../../../support/gate/gateRow.ts";

const findings = async (fixture: ReturnType<typeof argocdSource>) =>
  (await gateFindings(fixture, { delivery: "argocd" })).replace(/\s+/g, " ");

describe("the remedy for Raft values that arrive too early, with delivery argocd,", () => {
  it("is to override the values in Git for this cluster, if the Application is not paused", async () => {
    assert.match(await findings(withRaftValues(argocdSource())), /only this cluster's Application reads/);
  });

  const OWN = ownOperation({ resources: [], syncOptions: [], dryRun: true }, "id");
  const ended = (operation: object) => ({ status: { operationState: { startedAt: "now", operation } } });
  for (const [title, change, cause] of [
    [
      "somebody syncs the paused Application",
      { operation: { initiatedBy: { username: "colleague" }, sync: {} } },
      'the user "colleague" synced',
    ],
    [
      "a colleague's sync by kubectl has kept fields of this program's last sync",
      ended({ ...OWN, initiatedBy: { username: "colleague" } }),
      'the user "colleague" synced',
    ],
    ["the paused Application shows no other sync", ended(OWN), "has edited the server's objects"],
  ] as const)
    it(`is to pause the Application again and run the command repair, if ${title}`, async () => {
      const fixture = withRaftValues(argocdSource());
      fixture.kube.put(pauseSecretPath("openbao"), {
        data: secretData(PIN_KEY, {
          path: APPLICATION,
          values: {},
          sources: [{}],
          chartSource: 0,
          valuePaths: [[]],
        }),
      });
      fixture.kube.patch(APPLICATION, { spec: { syncPolicy: { automated: null } }, ...change });
      const shown = await findings(fixture);
      assert.match(shown, new RegExp(`- server: .*${cause}.*Pause the Application again.* repair`));
      assert.doesNotMatch(shown, /only this cluster's Application reads/);
    });
});
