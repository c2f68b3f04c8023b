import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { textsAt } from "../../../components/cluster/fields";
import { hookDelay, hookView } from "../../../components/cluster/postStartHook";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import { unsealOnce } from "../../../rehearsal/source/sealValues";

const RELEASE = "rehearsal/source/platform/k8s/bases/infrastructure/controllers/openbao/helm-release.yaml";

const delayOf = (postStart: object) => hookDelay({ lifecycle: { postStart } });
const ofCommand = (...command: readonly string[]) => delayOf({ exec: { command } });
const ofScript = (script: string) => ofCommand("/bin/sh", "-c", script);

describe("the estimated time by which a postStart hook delays clients", () => {
  it("is 0 without a hook", () => assert.equal(hookDelay({}), 0));

  it("is one round (5 s) for the rehearsal's hook, although its loop could sleep for 24 rounds", () => {
    const release: unknown = parse(readFileSync(join(PROJECT_ROOT, RELEASE), "utf8"));
    assert.equal(ofCommand(...textsAt(release, "spec", "values", "server", "postStart")), 5);
  });

  it("is the duration of a sleep action or a sleep command", () =>
    assert.deepEqual([delayOf({ sleep: { seconds: 7 } }), ofCommand("/bin/sleep", "3")], [7, 3]));

  for (const [script, seconds] of [
    ["bao operator unseal >/dev/null 2>&1", 0],
    ["# sleep 60\nsleep 10 && bao operator unseal; sleep 1m", 70],
    [unsealOnce(0.1), 0.1],
    [`sleep 5\n${unsealOnce(1)}`, 6],
    ["for try in 1 2 3; do bao status && break; sleep 2s; done", 2],
  ] as const)
    it(`is ${seconds} s for ${JSON.stringify(script.slice(0, 50))}`, () =>
      assert.equal(ofScript(script), seconds));

  for (const script of [
    'sleep 1; sleep "$WAIT"',
    "sleep 1h",
    "sleep 1 2",
    "sleep 2; /openbao/userconfig/unseal",
    "sleep 2; sh unseal",
    ". scripts/unseal",
    "(sleep 30; bao operator unseal) &",
    "pause() { sleep 1; }; pause; pause",
    "for key in a b c; do bao operator unseal; sleep 2; done",
    'while [ "$n" -lt 24 ]; do sleep 5; done',
    "for ".repeat(100_000),
    "for do ".repeat(2_800) + "sleep $x",
  ])
    it(`is unknown for ${JSON.stringify(script.slice(0, 50))}`, () =>
      assert.equal(ofScript(script), "unknown"));

  it("is unknown for a script in a file, and for an HTTP request", () =>
    assert.deepEqual(
      [ofCommand("/bin/sh", "/scripts/unseal"), ofCommand("/scripts/unseal"), delayOf({ httpGet: {} })],
      ["unknown", "unknown", "unknown"],
    ));
});

describe("the longest time that a postStart hook can sleep", () => {
  const UNBOUNDED = "in each round of a loop whose length is not known";
  for (const [script, seconds, how] of [
    ["sleep 10; for n in $(seq 24); do sleep 5; done; sleep 1", 131, "24 rounds of 5 s, and 11 s once"],
    ["sleep 5\nuntil bao status; do sleep 1; done", undefined, `sleeps 1 s ${UNBOUNDED}, and 5 s once`],
    ["sleep 5; for n in $(seq 3); do bao operator unseal; done", 5, "sleeps 5 s"],
    ["for k in $(seq 3); do :; done; for n in $(seq 9); do sleep 2; done", 18, "9 rounds of 2 s"],
    ['# sleep 60\necho "waiting for bao"; sleep 5; echo done', 5, "sleeps 5 s"],
    ["while true; do for k in $(seq 3); do :; done; sleep 2; done", undefined, `sleeps 2 s ${UNBOUNDED}`],
    ['sleep 1; for n in $(seq 9); do sleep "$WAIT"; done', undefined, "sleeps for an unknown time"],
  ] as const)
    it(`is described as "${how}" for ${JSON.stringify(script)}`, () => {
      const view = hookView({ lifecycle: { postStart: { exec: { command: ["sh", "-c", script] } } } });
      assert.deepEqual([view?.seconds, view?.how], [seconds, how]);
    });
});
