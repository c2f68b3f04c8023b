import assert from "node:assert/strict";
import { stringify } from "yaml";
import { readStatus } from "../../../../components/cli/statusCommand";
import { commandLine } from "../../../../components/config/commands";
import { commandsOf } from "../../../../components/config/remedy";
import { evaluate } from "../../../../components/gate/evaluate";
import { problemCount } from "../../../../components/gate/findingLines";
import { readClusterState } from "../../../../components/gate/read/clusterState";
import { statusLines } from "../../../../components/gate/statusText";
import {
  configOf,
  helmFixture,
  journalled,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture";
import { releaseSecret, revisionPath } from "../../../support/fixtures/helmRelease";
import { landed } from "../../../support/fixtures/movedStates";
import { crashing, empty, outdated, rendered } from "../../../support/fixtures/sickServers";
import { OPENBAO_2_7 } from "../../../support/fixtures/openBao27";

const PLACE = { stack: "prod", namespace: "openbao", installed: false };
const STATUS = "npm run status -- prod";
const DELETE = "kubectl -n openbao delete pod openbao-0";
const REVISIONS = "/apis/apps/v1/namespaces/openbao/controllerrevisions";
const rollBackTo = (revision: number) => [`helm -n openbao rollback openbao ${revision}`, STATUS];

type Version = readonly [tag: string, storage: string, status?: string];

const setWith = (tag: string) => ({
  spec: {
    template: {
      metadata: { labels: { "helm.sh/chart": tag.startsWith("2.7") ? "openbao-0.30.0" : "openbao-0.29.2" } },
      spec: { containers: [{ name: "openbao", image: `quay.io/openbao/openbao:${tag}` }] },
    },
  },
});

/** Gives the release these revisions, from number 1 on, and renders the last one. */
function updated(fixture: GateFixture, ...versions: Version[]): GateFixture {
  fixture.kube.drop(revisionPath(3));
  versions.forEach(([tag, storage, status], at) => {
    const revision = at + 1;
    const config = { "extraconfig-from-values.hcl": `storage "${storage}" {\n  path = "/openbao/data"\n}` };
    const manifest = [
      { kind: "ConfigMap", metadata: { name: "openbao-config" }, data: config },
      { kind: "StatefulSet", metadata: { name: "openbao" }, ...setWith(tag) },
    ]
      .map((one) => `---\n${stringify(one)}`)
      .join("");
    status ??= revision === versions.length ? "deployed" : "superseded";
    fixture.kube.put(revisionPath(revision), releaseSecret({ revision, status, manifest }));
    const metadata = {
      name: `openbao-${revision}`,
      ownerReferences: [{ kind: "StatefulSet", name: "openbao" }],
    };
    fixture.kube.put(`${REVISIONS}/openbao-${revision}`, { metadata, revision, data: setWith(tag) });
  });
  const [tag, storage] = versions.at(-1)!;
  return rendered(fixture, { tag, storage });
}

function restartedWith(fixture: GateFixture, tag: string): GateFixture {
  const { containers } = setWith(tag).spec.template.spec;
  return fixture.patch(`${NS}/pods/openbao-0`, { spec: { containers } });
}

function onPebbleDb(fixture: GateFixture): GateFixture {
  Object.assign(fixture.servers["openbao-0"]!.seal, OPENBAO_2_7.initialisedPebbleDb);
  return restartedWith(fixture, "2.7.3");
}

const OLD: Version = ["2.4.0", "file"];
const STATES = {
  pending: (fixture: GateFixture) => outdated(updated(fixture, OLD, ["2.7.3", "file"])),
  crashing: (fixture: GateFixture) =>
    crashing(restartedWith(updated(fixture, OLD, ["2.7.3", "file"]), "2.7.3"), OPENBAO_2_7.fileStorageLog),
  empty(fixture: GateFixture) {
    empty(restartedWith(updated(fixture, OLD, ["2.7.3", "pebbledb"]), "2.7.3"), "pebbledb");
    Object.assign(fixture.servers["openbao-0"]!.seal, OPENBAO_2_7.emptyPebbleDb);
    return fixture;
  },
  initialised: (fixture: GateFixture) => onPebbleDb(updated(fixture, OLD, ["2.7.3", "pebbledb"])),
};

async function shown(fixture: GateFixture, values: object = { delivery: "helm" }) {
  const config = configOf({ stage: "network", ...values });
  const access = { ...fixture.access, groupTimeoutMs: 500 };
  const status = await readStatus(config, access, "prod");
  const { report } = evaluate({ ok: true, config }, config, await readClusterState(config, access));
  assert.deepEqual(report.diagnosis, status.diagnosis);
  return {
    state: status.diagnosis.state,
    text: statusLines(status).join(" "),
    commands: commandsOf(status.diagnosis.remedy).map((command) => commandLine(command, PLACE)),
    problems: problemCount(report),
  };
}

describe("the diagnosis after an update to OpenBao 2.7", () => {
  for (const [name, plant] of Object.entries(STATES)) {
    it(`says what happened, that the data is intact, and the Helm revision to go back to (${name})`, async () => {
      const { text, commands, problems } = await shown(plant(helmFixture()));
      assert.match(text, /OpenBao 2.7.3, which has no file storage.* intact.*do not initialise/i);
      assert.deepEqual([commands, problems], [rollBackTo(1), 1]);
    });

    for (const delivery of ["flux", "external"])
      it(`says what to pin (${name}, ${delivery})`, async () => {
        const { text, commands } = await shown(plant(standaloneFixture()), { delivery });
        assert.match(
          text,
          /pin OpenBao's chart to version 0.29.2, and the value server.image.tag to "2.4.0"/,
        );
        assert.equal(/storage "file" again/.test(text), name === "empty" || name === "initialised");
        assert.deepEqual(commands, [STATUS]);
      });
  }

  it("goes back past later revisions of 2.7, and past one that failed", async () => {
    const versions: Version[] = [OLD, ["2.6.2", "file"], ["2.6.3", "file", "failed"], ["2.7.0", "file"]];
    const fixture = updated(helmFixture(), ...versions, ["2.7.3", "file"]);
    crashing(restartedWith(fixture, "2.7.3"), OPENBAO_2_7.fileStorageLog);
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(2));
  });

  it("prefers the revision of the pod that still serves to one that has never run", async () => {
    const fixture = outdated(updated(helmFixture(), OLD, ["2.6.2", "file"], ["2.7.3", "file"]));
    assert.deepEqual((await shown(fixture)).commands, rollBackTo(1));
  });

  it("knows 2.7 by its log where the tag names no version", async () => {
    const fixture = restartedWith(updated(helmFixture(), OLD, ["latest", "file"]), "latest");
    const { text, commands } = await shown(crashing(fixture, OPENBAO_2_7.fileStorageLog));
    assert.match(text, /OpenBao 2.7 or later/);
    assert.deepEqual(commands, rollBackTo(1));
  });

  it("takes the versions from the old pod if it may not list the revisions", async () => {
    const fixture = STATES.pending(standaloneFixture());
    fixture.patch(`${NS}/pods/openbao-0`, { metadata: { labels: { "helm.sh/chart": "openbao-0.18.2" } } });
    fixture.kube.fail("get", REVISIONS, 403);
    assert.match((await shown(fixture, { delivery: "flux" })).text, /chart to version 0.18.2/);
  });

  it("says which key opens what once the empty server was initialised, and where a copy of it is", async () => {
    const fixture = STATES.initialised(helmFixture());
    assert.match((await shown(fixture)).text, /Only the OLD unseal key.*password manager.*only the new keys/);
    journalled(fixture, "key-proof", { keyCopy: "openbao-unseal-kept-1" });
    assert.match((await shown(fixture)).text, /Secret openbao-unseal-kept-1 has a copy/);
  });

  it("replaces the pod of an initialised PebbleDB store only after the revert", async () => {
    const fixture = outdated(onPebbleDb(updated(helmFixture(), OLD, ["2.7.3", "pebbledb"], OLD)));
    const { state, commands } = await shown(fixture);
    assert.deepEqual([state, commands], ["second-store", [DELETE]]);
  });

  it("does not speak of old files to a release that was installed on PebbleDB", async () =>
    assert.equal(
      (await shown(onPebbleDb(updated(helmFixture(), ["2.7.3", "pebbledb"])))).state,
      "available",
    ));

  it("goes back to the newest revision on Raft after stage land", async () => {
    const versions: Version[] = [OLD, ["2.4.0", "raft"], ["2.7.3", "raft"], ["2.7.3", "pebbledb"]];
    const fixture = onPebbleDb(updated(landed(), ...versions));
    fixture.kube.drop(`${NS}/pods/openbao-1`).drop(`${NS}/pods/openbao-2`);
    const { state, text, commands } = await shown(fixture, { delivery: "helm", stage: "land" });
    assert.deepEqual([state, commands], ["old-values", rollBackTo(3)]);
    assert.match(text, /serves a NEW store.*data on Raft is intact.*Only the keys from before/);
  });

  it("reads no revision of a healthy server", async () => {
    const fixture = updated(standaloneFixture(), OLD);
    await readStatus(configOf(), fixture.access, "prod");
    assert.deepEqual(
      fixture.kube.reads.filter((path) => path.includes("controllerrevisions")),
      [],
    );
  });
});
