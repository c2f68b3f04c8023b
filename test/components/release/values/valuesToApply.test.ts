import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { showValues } from "../../../../components/release/values/valuesToApply.ts";
import { raftLayer } from "../../../../components/release/values/raftLayer.ts";
import {
  APPLICATION,
  application,
  ExternalFixture,
  RAFT,
} from "../../../support/fixtures/externalFixture.ts";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease.ts";
import { STATEFUL_SET } from "../../../support/fixtures/stepContext.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { merged } from "../../../../components/release/values/mergeValues.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../../../components/chart/modes.ts";

const THREE = { server: { ha: { replicas: 3 } } };

async function renderedFrom(
  source: object,
  syncPolicy: object = { automated: {} },
): Promise<ExternalFixture> {
  const fixture = await new ExternalFixture("ask-replicas").paused();
  const labels = { "helm.sh/chart": "bao-0.29.2" };
  fixture.kube.patch(STATEFUL_SET, { spec: { template: { metadata: { labels } } } });
  fixture.kube.put(APPLICATION, application(syncPolicy));
  fixture.kube.patch(APPLICATION, { spec: { source }, status: { sourceType: "Helm" } });
  return fixture;
}

async function said(fixture: ExternalFixture, values: object = THREE, valuesFile?: string): Promise<string> {
  await showValues(fixture.context, "Available.", "set", values, valuesFile);
  return fixture.said.join("\n");
}

describe("the Helm values that the user is asked to apply", () => {
  it("have server as their top-level key if OpenBao's chart is installed directly", async () => {
    assert.match(await said(await renderedFrom({ chart: "bao" })), /:\n {2}server:\n {4}ha:/);
  });

  it("are below the dependency's name with a wrapper chart", async () => {
    const text = await said(await renderedFrom({ chart: "platform" }));
    assert.match(text, /\n {2}bao:\n {4}server:\n {6}ha:/);
    assert.doesNotMatch(text, /leave out/);
  });

  it("come with advice to leave out the dependency's key if the chart in Git may be a copy of OpenBao's", async () => {
    const text = await said(await renderedFrom({ path: "charts/openbao" }));
    assert.match(text, /\n {2}bao:\n {4}server:[^]*leave out the key "bao"/);
  });

  it("are below the dependency's name from Helm's release record, if the tool keeps such a record", async () => {
    const fixture = await new ExternalFixture("ask-replicas").paused();
    const manifest =
      "# Source: platform/charts/vault/templates/a.yaml\nkind: StatefulSet\nmetadata:\n  name: openbao\n";
    fixture.kube.put(revisionPath(1), releaseSecret({ revision: 1, values: {}, manifest }));
    assert.match(await said(fixture), /\n {2}vault:\n {4}server:/);
  });

  it("are not printed if they contain a credential, but the message still names the key that they belong below", async () => {
    const values = raftLayer(`${RAFT}\nseal "transit" { token = "s.hidden" }`, "external");
    const text = await said(await renderedFrom({ chart: "platform" }), values);
    assert.match(text, /below the key "bao"/);
    assert.doesNotMatch(text, /s\.hidden/);
  });

  it("are merged with the Raft values in valuesFile, so that this private file is always complete", async () => {
    const valuesFile = join(tempFolder("values"), "values.yaml");
    assert.match(await said(await renderedFrom({ chart: "platform" }), THREE, valuesFile), /values\.yaml/);
    assert.deepEqual(parse(readFileSync(valuesFile, "utf8")), {
      bao: merged(raftLayer(RAFT, "external"), { server: { ha: { replicas: 3 } } }),
    });
    assert.equal(statSync(valuesFile).mode & 0o777, 0o600);
  });

  it("come with exactly one warning about other servers if they contain the Raft config, and otherwise with none", async () => {
    const warnings = async (values: object): Promise<number> =>
      (await said(await renderedFrom({ chart: "bao" }), values)).split(ONLY_FOR_MIGRATED_SERVERS).length - 1;
    const ofHarden = { server: { ha: { raft: { config: `${RAFT}\nseal "static" {}` } } } };
    assert.deepEqual(
      [await warnings(raftLayer(RAFT, "external")), await warnings(ofHarden), await warnings(THREE)],
      [1, 1, 0],
    );
  });

  it("are not written to valuesFile if the user is asked to remove them", async () => {
    const valuesFile = join(tempFolder("values"), "values.yaml");
    await showValues((await renderedFrom({ chart: "bao" })).context, "", "undo", THREE, valuesFile);
    assert.equal(existsSync(valuesFile), false);
  });

  it("come with advice to commit them with Argo CD, and to sync by hand only if automatic sync is off", async () => {
    assert.doesNotMatch(await said(await renderedFrom({ chart: "bao" })), /sync it yourself/);
    assert.match(await said(await renderedFrom({ chart: "bao" }, {})), /commit[^]*sync it yourself/);
  });
});
