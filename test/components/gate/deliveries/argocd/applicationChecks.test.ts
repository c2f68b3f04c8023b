import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { briefingOf } from "../../../../../components/gate/approval/briefing.ts";
import { partsOf } from "../../../../../components/config/remedy.ts";
import { COMPARE_OPTIONS } from "../../../../../components/release/argocd/compareOptions.ts";
import { APPLICATION, helmApplication } from "../../../../support/fakes/fakeArgoCd.ts";
import { argocdSource } from "../../../../support/fixtures/argocdFixture.ts";
import { configOf, type GateFixture } from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";
import { gitTemplate } from "../../../../support/fixtures/gitTemplate.ts";

const ROOT = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/root";
const FIRST_PREVIEW = { stage: "network", delivery: "argocd" };

/** @param enabled the child Application's `automated.enabled`, as Git has it */
function withParent(spec: object = {}, enabled: true | null = true) {
  const fixture = argocdSource().patch(APPLICATION, { spec: { syncPolicy: { automated: { enabled } } } });
  fixture.kube.put(ROOT, {
    metadata: { name: "root", namespace: "argocd" },
    spec: { syncPolicy: { automated: { selfHeal: true } } },
    status: { resources: [{ kind: "Application", name: "openbao", namespace: "argocd" }] },
  });
  return fixture.patch(ROOT, { spec });
}

/** Returns the lines that the failed check application-parent asks the user to add to the owner's spec. */
async function askedSpec(fixture: GateFixture, found: RegExp): Promise<object> {
  const { report } = await fixture.gate(configOf(FIRST_PREVIEW));
  const row = report.rows.find(({ check }) => check.id === "application-parent")!;
  assert.equal(row.outcome, "FAIL");
  assert.match(row.judgement.found, found);
  const lines = partsOf(row.remedy).flatMap((part) =>
    typeof part !== "string" && "snippet" in part ? part.snippet : [],
  );
  return (parse(lines.join("\n")) as { spec: object }).spec;
}

describe("an owner that would undo the annotation which switches the server-side diff off", () => {
  const outcome = async (fixture: GateFixture) =>
    (await gateRow(fixture, "application-parent", FIRST_PREVIEW)).outcome;
  const annotated = (fixture: GateFixture, options: string) =>
    fixture.patch(APPLICATION, { metadata: { annotations: { [COMPARE_OPTIONS]: options } } });

  function withSet(spec: object = {}) {
    const ownerReferences = [{ kind: "ApplicationSet", name: "platform" }];
    const fixture = argocdSource().patch(APPLICATION, { metadata: { ownerReferences } });
    const ignoreApplicationDifferences = [{ jsonPointers: ["/spec/syncPolicy"] }];
    fixture.kube.put(ROOT.replace("applications/root", "applicationsets/platform"), {
      spec: { ignoreApplicationDifferences, ...spec },
    });
    return fixture;
  }

  it("is refused if it is an ApplicationSet, until it has the lines of the remedy", async () =>
    assert.equal(await outcome(withSet(await askedSpec(withSet(), /server-side diff/))), "PASS"));

  it("is refused if it is a parent whose manifest has compare options, until it has the lines of the remedy", async () => {
    const spec = await askedSpec(annotated(withParent({}, null), "IgnoreExtraneous"), /server-side diff/);
    assert.equal(await outcome(annotated(withParent(spec, null), "IgnoreExtraneous")), "PASS");
  });

  it("is accepted if it preserves the annotation, or if the Application asks for no server-side diff", async () => {
    for (const fixture of [
      withSet({ preservedFields: { annotations: [COMPARE_OPTIONS] } }),
      annotated(withSet(), "IgnoreExtraneous, ServerSideDiff=false"),
      withSet().patch(APPLICATION, { spec: { syncPolicy: { syncOptions: null } } }),
    ])
      assert.equal(await outcome(fixture), "PASS");
  });
});

describe("the gate with delivery argocd", () => {
  it("lets an Application with automatic sync pass", async () => {
    assert.equal((await gateRow(argocdSource(), "delivery-fits", { delivery: "argocd" })).blocked, false);
  });

  it("accepts an ordinary parent Application, but not one with the sync option Replace=true", async () => {
    const outcome = async (syncOptions: string[]) =>
      (await gateRow(withParent({ syncPolicy: { syncOptions } }, null), "application-parent", FIRST_PREVIEW))
        .outcome;
    assert.deepEqual([await outcome([]), await outcome(["Replace=true"])], ["PASS", "FAIL"]);
  });

  it("accepts a StatefulSet that stays OutOfSync only if the compared revision was synced", async () => {
    const { spec, status } = helmApplication();
    const outcome = async (revision: string) => {
      const fixture = argocdSource().patch(APPLICATION, {
        status: {
          resources: [{ ...status.resources[0], status: "OutOfSync" }],
          sync: { comparedTo: { source: spec.source } },
          history: [{ revision, source: spec.source }],
        },
      });
      return (await gateRow(fixture, "application-synced", FIRST_PREVIEW)).outcome;
    };
    assert.deepEqual([await outcome("commit-0"), await outcome("older")], ["PASS", "FAIL"]);
  });

  it("refuses a parent Application that sets automated.enabled, and accepts it once it has the lines of the remedy", async () => {
    const spec = await askedSpec(withParent(), /automatic sync/);
    assert.equal((await gateRow(withParent(spec), "application-parent", FIRST_PREVIEW)).outcome, "PASS");
  });

  it("refuses a parent Application that ignores differences only in the sync policy of another Application", async () => {
    const rule = {
      group: "argoproj.io",
      kind: "Application",
      name: "other",
      jsonPointers: ["/spec/syncPolicy"],
    };
    const spec = {
      ignoreDifferences: [rule],
      syncPolicy: { syncOptions: ["RespectIgnoreDifferences=true"] },
    };
    assert.equal((await gateRow(withParent(spec), "application-parent", FIRST_PREVIEW)).outcome, "FAIL");
  });

  it("accepts any parent if OpenBao's Application has no automatic sync", async () => {
    const fixture = withParent().patch(APPLICATION, { spec: { syncPolicy: null } });
    assert.equal((await gateRow(fixture, "application-parent", FIRST_PREVIEW)).outcome, "PASS");
  });

  it("advises delivery external for a Kustomize source", async () => {
    const fixture = argocdSource().patch(APPLICATION, { status: { sourceType: "Kustomize" } });
    assert.match(await gateFindings(fixture, FIRST_PREVIEW), /has no Helm\s+source[^]*delivery external/);
  });

  it("advises to set delivery argocd if Argo CD deploys the server and the config still has the default", async () => {
    assert.match(await gateFindings(argocdSource()), /openbao-migration:delivery argocd/);
  });

  it("tries the edit of stage land on the file in git.application, and reports a file that lacks the Application", async () => {
    const checkout = gitTemplate("application", (folder, git) => {
      writeFileSync(join(folder, "app.yaml"), stringify({ kind: "Application", ...helmApplication() }));
      writeFileSync(join(folder, "other.yaml"), "kind: ConfigMap\n");
      git("add", ".");
      git("commit", "-qm", "start");
    })();
    after(() => rmSync(checkout, { recursive: true }));
    const row = (application: string) =>
      gateRow(argocdSource(), "git-landing", { ...FIRST_PREVIEW, git: { checkout, application } });
    assert.equal((await row("app.yaml")).outcome, "PASS");
    assert.match((await row("other.yaml")).found, /has no Application openbao/);
  });

  it("says before the cutover that Argo CD's syncs will be blocked until stage land", async () => {
    const config = configOf({ stage: "cutover", delivery: "argocd" });
    const { lines } = briefingOf(await argocdSource().readState(config), config);
    assert.match(lines.join(" ").replace(/ +/g, " "), /Argo CD.* syncs are blocked.* until stage land/);
  });
});
