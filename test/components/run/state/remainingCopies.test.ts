import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { textsAt } from "../../../../components/cluster/fields.ts";
import type { EntryKind, JournalEntry } from "../../../../components/cluster/journal.ts";
import {
  remainingCopies,
  type ClaimIdentity,
  type RemainingCopy,
} from "../../../../components/run/state/remainingCopies.ts";
import { configOf } from "../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

type Entry = readonly [step: string, observed?: object, beat?: EntryKind];

const MIGRATION: Entry[] = [
  ["file-copy"],
  ["stop"],
  ["carry"],
  ["follower-1", {}, "act"],
  ["follower-2", {}, "act"],
];
const SWAP: Entry[] = [
  ["rollback-begin", {}, "act"],
  ["rollback-swap", { moved: 7, kept: 30 }],
];
const ROLLBACK: Entry[] = [
  ...SWAP,
  ["rollback-set-aside-1", { moved: 2, claimUid: "uid-1" }],
  ["rollback-set-aside-2", { moved: 2, claimUid: "uid-2" }],
  ["rollback-resume"],
];
const LAND: Entry[] = [["resume", {}, "act"], ["resume"]];
const SECOND = [...MIGRATION, ...ROLLBACK, ...MIGRATION, ...LAND];
const LATER = "2027-01-01T00:00:00Z";

function claimsWith(changes: Readonly<Record<number, Partial<ClaimIdentity>>> = {}): ClaimIdentity[] {
  const createdAt = "2026-01-01T00:00:00Z";
  return [0, 1, 2].map((n) => ({ name: `data-openbao-${n}`, uid: `uid-${n}`, createdAt, ...changes[n] }));
}

function historyOf(entries: readonly Entry[]): JournalEntry[] {
  return entries.map(([step, observed = {}, beat = "done"], n) => ({
    time: new Date(Date.UTC(2026, 10, 24, 9, n)).toISOString(),
    holder: "me",
    step,
    beat,
    observed,
  }));
}

function copiesOf(entries: readonly Entry[], claims = claimsWith(), replicas = 3): RemainingCopy[] {
  return remainingCopies(historyOf(entries), configOf({ replicas }), claims, { replicas: 1 });
}

const kinds = (copies: readonly RemainingCopy[]): string[] =>
  copies.map(({ claim, kind }) => `${claim.at(-1)} ${kind}`);

describe("the copies of the secrets that stay on the volumes", () => {
  it("consist of the old file storage after one migration, get removal commands only after stage land, and are no longer listed after the cleanup", () => {
    assert.deepEqual(
      copiesOf(MIGRATION).map(({ kind, commands }) => [kind, commands]),
      [["file-storage", []]],
    );
    assert.deepEqual(copiesOf([...MIGRATION, ...LAND])[0]?.commands, [
      { tool: "config-set", values: { "cleanup.fileData": "data-openbao-0" } },
      { tool: "own", verb: "stage", args: ["land"] },
    ]);
    assert.deepEqual(copiesOf([...MIGRATION, ...LAND, ["cleanup-file-data", { left: [] }]]), []);
  });

  it("do not include the backup copy that a migration still needs", () =>
    assert.deepEqual(copiesOf([["file-copy"]]), []));

  it("include the followers' claims after a rollback, until those claims are deleted or replaced by newer ones", () => {
    const first = ["0 rolled-back", "0 backup", "0 rolled-back-files"];
    const entries = [...MIGRATION, ...ROLLBACK];
    assert.deepEqual(kinds(copiesOf(entries)), [...first, "1 follower", "2 follower"]);
    assert.deepEqual(kinds(copiesOf(entries, claimsWith({ 1: { createdAt: LATER } }).slice(0, 2))), first);
    assert.equal(remainingCopies(historyOf(entries), configOf(), undefined, { replicas: 1 }).length, 5);
  });

  it("are listed without a removal command while a rollback is unfinished", () => {
    const copies = copiesOf([...MIGRATION, ...SWAP]);
    assert.deepEqual(kinds(copies), ["0 file-storage", "0 rolled-back"]);
    assert.deepEqual(
      copies.flatMap(({ commands }) => commands),
      [],
    );
  });

  it("never come with a command that deletes the claim of a follower that may run again", () => {
    for (const step of ["ask-replicas", "follower-1"]) {
      const copies = copiesOf([...MIGRATION, ...ROLLBACK, [step, {}, "act"]]);
      assert.deepEqual(kinds(copies).slice(-2), ["1 rolled-back", "2 rolled-back"]);
      assert.doesNotMatch(JSON.stringify(copies), /"delete","pvc"/);
    }
  });

  it("never come with a command that deletes a claim if the StatefulSet includes that server, is scaled to 0, or could not be read", () => {
    const history = historyOf([...MIGRATION, ...ROLLBACK]);
    for (const replicas of [3, 0, undefined])
      assert.doesNotMatch(
        JSON.stringify(remainingCopies(history, configOf(), claimsWith(), { replicas })),
        /"delete","pvc"/,
      );
  });

  it("consist, after the cleanup, of what it has reported as left, and of the Raft stores on the followers' original claims", () => {
    const cleaned: Entry[] = [...SECOND, ["cleanup-file-data", { left: ["rolled-back"] }]];
    assert.deepEqual(kinds(copiesOf(cleaned, claimsWith({ 2: { uid: "other" } }))), [
      "0 rolled-back",
      "1 rolled-back",
    ]);
  });

  it("include what the cleanup of an earlier release has left", () =>
    assert.deepEqual(kinds(copiesOf([...SECOND, ["cleanup-file-data", { kept: 1 }]]).slice(0, 3)), [
      "0 rolled-back",
      "0 rolled-back-files",
      "0 changed-entries",
    ]));

  it("include the store of a follower that was started again", () =>
    assert.deepEqual(kinds(copiesOf([["follower-1", { setAsideOn: "data-openbao-1" }, "act"]])), [
      "1 rolled-back",
    ]));

  for (const [storage, kind] of [
    ["file", "old-files"],
    ["raft", "old-raft"],
  ] as const)
    it(`include the old ${storage} storage that a restore or a reseed has set aside, but only after stage land`, () => {
      const entries: Entry[] = [["set-aside", { storage }, "act"], ["set-aside"]];
      assert.deepEqual(copiesOf(entries), []);
      const lostKeys: Entry = ["init", { emptying: "x", aside: "2026" }, "act"];
      assert.deepEqual(kinds(copiesOf([...entries, lostKeys, ...LAND])), [`0 ${kind}`, "0 unknown-stores"]);
    });

  it("are no longer listed once their removal is recorded, until another rollback leaves a new one", () => {
    const ofFirst = (copies: RemainingCopy[]) =>
      copies.find(({ claim, kind }) => claim.endsWith("0") && kind === "rolled-back");
    const [key = "", value = ""] = textsAt(ofFirst(copiesOf(SECOND))?.commands[1], "args")
      .at(-1)!
      .split("=");
    const claims = claimsWith({ 0: { annotations: { [key]: value } } });
    assert.equal(ofFirst(copiesOf(SECOND, claims)), undefined);
    assert.notEqual(
      ofFirst(copiesOf([...MIGRATION, ...ROLLBACK, ...MIGRATION, ...ROLLBACK], claims)),
      undefined,
    );
  });

  it("have a command that deletes only the Raft stores that were set aside", () => {
    const data = tempFolder("copies");
    const aside = ".openbao-raft-migration/rolled-back/1";
    const kept = [`${aside}/file-storage/vault.db`, "raft/raft.db", "vault.db"];
    for (const path of [...kept, `${aside}/vault.db`, `${aside}/raft/raft.db`]) {
      mkdirSync(dirname(join(data, path)), { recursive: true });
      writeFileSync(join(data, path), "x");
    }
    const copy = remainingCopies(historyOf(SECOND), configOf(), claimsWith(), { dataAt: data }).find(
      ({ kind }) => kind === "rolled-back",
    );
    const args = textsAt(copy?.commands[0], "args");
    execFileSync("sh", args.slice(args.indexOf("sh") + 1));
    const files = readdirSync(data, { recursive: true, encoding: "utf8" }).filter((path) =>
      path.endsWith(".db"),
    );
    assert.deepEqual(files.sort(), kept);
  });
});
