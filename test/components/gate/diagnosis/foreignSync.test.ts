import assert from "node:assert/strict";
import { PIN_KEY, secretData } from "../../../../components/release/argocd/pinnedRelease";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret";
import { APPLICATION } from "../../../support/fakes/fakeArgoCd";
import { argocdSource } from "../../../support/fixtures/argocdFixture";
import { withRaftValues } from "../../../support/fixtures/externalFixture";
import { gateFindings } from "../../../support/gateRow";

const findings = async (fixture: ReturnType<typeof argocdSource>) =>
  (await gateFindings(fixture, { delivery: "argocd" })).replace(/\s+/g, " ");

describe("a server config that selects another storage, with delivery argocd", () => {
  it("is reverted in Git if the Application is not paused", async () => {
    assert.match(await findings(withRaftValues(argocdSource())), /Revert the change in Git/);
  });

  it("is undone by this program's last sync if somebody has synced the paused Application", async () => {
    const fixture = withRaftValues(argocdSource());
    fixture.kube.put(pauseSecretPath("openbao"), {
      data: secretData(PIN_KEY, { path: APPLICATION, values: {} }),
    });
    fixture.kube.patch(APPLICATION, { operation: { initiatedBy: { username: "colleague" }, sync: {} } });
    const shown = await findings(fixture);
    assert.match(shown, /- server: .*the user "colleague" synced .*repeat this program's last sync: kubectl/);
    assert.doesNotMatch(shown, /Revert the change in Git/);
  });
});
