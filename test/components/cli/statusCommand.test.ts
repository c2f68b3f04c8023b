import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { readStatus } from "../../../components/cli/statusCommand.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { programVersion } from "../../../components/config/programVersion.ts";
import { statusJson } from "../../../components/gate/status/status.ts";
import { statusLines } from "../../../components/gate/status/statusText.ts";
import {
  configOf,
  LEASE,
  NOW,
  NS,
  standaloneFixture,
  type GateFixture,
} from "../../support/fixtures/gateFixture.ts";
import {
  landed,
  landedWith,
  sealed,
  sealedInCutover,
  UNTIL_BACKUP,
  UNTIL_STOP,
  UNTIL_UNSEAL,
  withJournal,
} from "../../support/fixtures/movedStates.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const PEOPLE = { stage: "cutover", unseal: "people" };
const UNSEAL = "  kubectl --context eu -n openbao exec -it openbao-0 -- bao operator unseal";

async function statusIn(fixture: GateFixture, values: Record<string, unknown> = {}) {
  const status = await readStatus(configOf({ context: "eu", ...values }), fixture.access, "prod");
  const lines = statusLines(status);
  return { ...JSON.parse(statusJson(status)), lines, text: lines.join("\n") };
}

describe("npm run status", () => {
  it("names the server and the next command, writes nothing, and reads no Secret", async () => {
    const fixture = standaloneFixture();
    const { lines, clients } = await statusIn(fixture, { stage: "network" });
    assert.deepEqual([lines[0], lines.at(-1)], ["eu / openbao / openbao", "  npm run stage -- prod verify"]);
    assert.deepEqual([clients, fixture.kube.writes], [{ served: true }, []]);
    assert.deepEqual(
      fixture.kube.reads.filter((path) => path.includes("/secrets")),
      [],
    );
  });

  it("has the program's version in its JSON", async () => {
    assert.equal((await statusIn(standaloneFixture())).programVersion, programVersion());
  });

  it("advises one command for all remaining stages up to verify", async () => {
    const { next, wayBack } = await statusIn(withJournal(standaloneFixture(), UNTIL_BACKUP), {
      stage: "backup",
    });
    assert.deepEqual(next.commands, ["npm run stage -- prod verify"]);
    assert.equal(wayBack, undefined);
  });

  it("shows for a sealed server in the cutover when the outage began, and how to unseal, continue or roll back", async () => {
    const { lines, stages, next, wayBack } = await statusIn(sealedInCutover(), PEOPLE);
    assert.equal(lines[1], "OpenBao is NOT available, since 08:05:00 UTC (55 min): openbao-0 is sealed.");
    assert.equal(stages[2]?.state, "interrupted");
    assert.ok(lines.includes(UNSEAL));
    assert.equal(lines.at(-1), "Help in an outage: docs/emergency.md");
    assert.deepEqual(next.commands, ["npm run stage -- prod verify"]);
    assert.deepEqual(wayBack?.commands, ["npm run rollback -- prod"]);
  });

  it("shows a stage as refused, not as interrupted, until a later run gets past the refusal", async () => {
    const statusAfter = (...more: Parameters<typeof withJournal>[1]) =>
      statusIn(withJournal(standaloneFixture(), [...UNTIL_BACKUP, ["pause", "done"], ...more]), PEOPLE);
    const { text, stages, next } = await statusAfter(["stop", "act"], ["stop", "refused"]);
    assert.match(text, /cutover REFUSED/);
    assert.deepEqual([stages[2]?.state, next.commands], ["refused", ["npm run stage -- prod verify"]]);
    assert.match((await statusAfter(["stop", "refused"], ["stop", "act"])).text, /cutover INTERRUPTED/);
  });

  it("does not ask anybody to unseal if the next run takes the key from the Secret", async () => {
    assert.equal((await statusIn(sealedInCutover(), { stage: "cutover" })).waitsFor, undefined);
  });

  it("never asks key holders to unseal a server on file storage after the cutover has stopped it", async () => {
    const { clients, waitsFor } = await statusIn(
      withJournal(sealed(standaloneFixture()), UNTIL_STOP),
      PEOPLE,
    );
    assert.deepEqual([clients.served, waitsFor], [false, undefined]);
  });

  it("never asks key holders to unseal Raft once the config asks for a rollback that discards the writes", async () => {
    assert.equal(
      (await statusIn(sealedInCutover(), { ...PEOPLE, rollback: "discard-writes" })).waitsFor,
      undefined,
    );
  });

  it("offers the rollback that keeps the writes as soon as key holders may have unsealed Raft", async () => {
    const fixture = withJournal(standaloneFixture(), UNTIL_UNSEAL);
    fixture.servers["openbao-0"]!.seal["storage_type"] = "raft";
    assert.match((await statusIn(fixture, PEOPLE)).wayBack?.text ?? "", /keep every write/);
  });

  it("offers no rollback to the old store once the first server has a new volume", async () => {
    const fixture = withJournal(standaloneFixture(), UNTIL_UNSEAL).patch(
      "/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0",
      { metadata: { creationTimestamp: "2026-11-25T00:00:00Z" } },
    );
    const { wayBack } = await statusIn(fixture, PEOPLE);
    assert.match(wayBack?.text ?? "", /old store was lost with the earlier volume of openbao-0/);
    assert.deepEqual(wayBack?.commands, []);
  });

  it("asks key holders to unseal Raft for a rollback that keeps the writes", async () => {
    const { lines, next } = await statusIn(sealedInCutover(), { ...PEOPLE, rollback: "keep-writes" });
    assert.ok(lines.includes(UNSEAL));
    assert.deepEqual(next.commands, ["npm run rollback -- prod"]);
  });

  it("says that a server without a pod is stopped", async () => {
    const fixture = withJournal(standaloneFixture(), UNTIL_STOP);
    fixture.kube.drop(`${NS}/pods/openbao-0`);
    assert.match(
      (await statusIn(fixture)).text,
      /NOT available, since 08:05:00 UTC \(55 min\): the server is stopped/,
    );
  });

  it("says that there is no Raft leader, and which servers to unseal, if two of three are sealed", async () => {
    const fixture = sealed(sealed(landed(), "openbao-0"), "openbao-1");
    const { clients, waitsFor } = await statusIn(fixture, { stage: "land" });
    assert.match(clients.why ?? "", /^there is no Raft leader/);
    assert.deepEqual(
      [clients.served, clients.since, waitsFor?.text],
      [false, undefined, "To unseal openbao-0, openbao-1:"],
    );
  });

  it("reports clients as not served, and warns of outdated data, if the old file storage answers after stage land", async () => {
    const fixture = landed();
    fixture.servers["openbao-0"]!.seal["storage_type"] = "file";
    fixture.patch(`${NS}/configmaps/openbao-config`, {
      data: { "extraconfig-from-values.hcl": 'storage "file" {\n  path = "/openbao/data"\n}\n' },
    });
    const { clients, diagnosis } = await statusIn(fixture, { stage: "land" });
    assert.deepEqual([clients.served, /OUT-OF-DATE/.test(clients.why ?? "")], [false, true]);
    assert.match(diagnosis.warning ?? "", /Do not unseal or initialise openbao-0 /);
    assert.match(diagnosis.fix, /^Never return to an older OpenBao.*\nRevert the change of HelmRelease/);
  });

  it("names a run that is active on another machine, and does not advise starting a second run", async () => {
    const fixture = sealedInCutover();
    const spec = { holderIdentity: "ci@runner/7-1", renewTime: NOW.toISOString(), leaseDurationSeconds: 30 };
    fixture.kube.put(LEASE, { spec });
    const { run, stages, text } = await statusIn(fixture, PEOPLE);
    assert.deepEqual([run, stages[2]?.state], [{ holder: "ci@runner/7-1", step: "unseal-0" }, "running"]);
    assert.doesNotMatch(text, /npm run stage/);
  });

  it("reports the availability as unknown if a ready pod or the API server does not answer", async () => {
    const silent = standaloneFixture();
    silent.servers["openbao-0"]!.up = false;
    assert.equal((await statusIn(silent)).clients.served, null);
    const away = standaloneFixture();
    away.kube.fail("get", /./, 503);
    const { clients, stages } = await statusIn(away);
    assert.deepEqual([clients.served, stages], [null, []]);
  });

  it("advises the stage command again after a finished rollback", async () => {
    const fixture = withJournal(standaloneFixture(), [
      ...UNTIL_UNSEAL,
      ["rollback-resume", "done"],
      ["rollback-flux", "done"],
    ]);
    const { next } = await statusIn(fixture, { rollback: "discard-writes" });
    assert.deepEqual(next.commands, ["npm run stage -- prod verify"]);
  });

  it("does not call a landed migration complete while there is no leader", async () => {
    const fixture = landed();
    for (const server of Object.values(fixture.servers)) server.health = 429;
    const { diagnosis, next } = await statusIn(fixture, { stage: "land" });
    assert.deepEqual([diagnosis.state, next.commands], ["no-leader", ["npm run status -- prod"]]);
  });

  it("advises the report and offers no rollback for a landed migration, in lines of at most 80 characters", async () => {
    const { next, wayBack, lines } = await statusIn(landed(), { stage: "land" });
    assert.deepEqual([next.commands, wayBack?.commands], [["npm run report -- prod"], []]);
    // A line break would split a command.
    assert.deepEqual(
      lines.filter((line: string) => line.length > 80 && !/^ +npm run /.test(line)),
      [],
    );
  });

  it("does not call a landed migration complete until the nodes of a raised replica count are added and verified", async () => {
    const statusAfter = async (...more: Parameters<typeof withJournal>[1]) => {
      const { stages, next } = await statusIn(withJournal(landed(), [...landedWith(1), ...more]), {
        stage: "land",
      });
      return [stages[3].state, stages[4].state, ...next.commands];
    };
    const again = "npm run stage -- prod land";
    const added = ["apply-replicas", "done", { peers: [{}, {}, {}] }] as const;
    assert.deepEqual(await statusAfter(), ["to do", "to do", again]);
    assert.deepEqual(await statusAfter(["follower-1", "act"]), ["interrupted", "to do", again]);
    assert.deepEqual(await statusAfter(added), ["passed", "to do", again]);
    assert.deepEqual(await statusAfter(added, ["services", "done", { replicas: 3 }]), [
      "passed",
      "passed",
      "npm run report -- prod",
    ]);
  });

  it("does not ask anybody to unseal a follower that the next run has yet to add", async () => {
    const waitsFor = async (nodes: number) =>
      (await statusIn(sealed(withJournal(landed(), landedWith(nodes)), "openbao-1"), { stage: "land" }))
        .waitsFor;
    assert.equal(await waitsFor(1), undefined);
    assert.deepEqual(await waitsFor(3), {
      text: "To unseal openbao-1:",
      commands: ["npm run unseal -- prod"],
    });
  });

  it("replaces terminal control characters in text from the cluster and the config", async () => {
    const fixture = standaloneFixture();
    fixture.servers["openbao-0"]!.seal["version"] = "2\u001b[2J\n";
    assert.match(
      (await statusIn(fixture, { context: "a\u001b'b" })).text,
      /^a\?'b \/ [^\p{Cc}]*(?:\n[^\p{Cc}]*)*$/u,
    );
  });

  describe("as a process", () => {
    function status(config: string | undefined, ...words: string[]) {
      const cwd = tempFolder("status");
      if (config !== undefined) writeFileSync(join(cwd, "Pulumi.prod.yaml"), config);
      const env = { ...process.env, KUBECONFIG: join(cwd, "none") };
      const args = [join(PROJECT_ROOT, "package/cli.cjs"), "status", ...words];
      return spawnSync(process.execPath, args, { cwd, env, encoding: "utf8" });
    }

    it("exits with 1, and reports the availability as null in its JSON, if there is no cluster", () => {
      const run = status("config:\n  openbao-migration:stage: backup\n", "prod", "--json");
      assert.deepEqual([run.status, JSON.parse(run.stdout).clients.served], [1, null]);
    });

    it("exits without an error if its output pipe is closed", async () => {
      const child = spawn(process.execPath, [join(PROJECT_ROOT, "package/cli.cjs"), "status", "--help"]);
      child.stdout.destroy();
      assert.deepEqual(await once(child, "exit"), [0, null]);
    });

    it("fails, instead of showing a default server, if the stack's file is missing or its target is invalid or encrypted", () => {
      assert.match(status(undefined, "prod").stderr, /^There is no Pulumi.prod.yaml/);
      assert.match(
        status("config:\n  openbao-migration:namespace: Not_One\n", "prod").stderr,
        /namespace is "Not_One"; expected/,
      );
      assert.match(
        status("config:\n  openbao-migration:context: { secure: x }\n", "prod").stderr,
        /context as an encrypted secret/,
      );
    });
  });
});
