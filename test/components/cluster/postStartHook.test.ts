import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { textsAt } from "../../../components/cluster/fields.ts";
import { hookDelay, hookView } from "../../../components/cluster/postStartHook.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { unsealOnce } from "../../../rehearsal/source/sealValues.ts";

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

  for (const [what, script, seconds] of [
    ["does not sleep", "bao operator unseal >/dev/null 2>&1", 0],
    [
      "sleeps 10 s and 1 min, and has another sleep in a comment",
      "# sleep 60\nsleep 10 && bao operator unseal; sleep 1m",
      70,
    ],
    ["polls the server every 0.1 s until it answers", unsealOnce(0.1), 0.1],
    ["sleeps 5 s, and then polls the server every second", `sleep 5\n${unsealOnce(1)}`, 6],
    [
      "polls the server every 2 s in a for loop that ends at the first success",
      "for try in 1 2 3; do bao status && break; sleep 2s; done",
      2,
    ],
  ] as const)
    it(`is ${seconds} s for a script that ${what}`, () => assert.equal(ofScript(script), seconds));

  for (const [what, script] of [
    ["takes a sleep's duration from a variable", 'sleep 1; sleep "$WAIT"'],
    ["gives a sleep's duration in hours", "sleep 1h"],
    ["gives sleep two arguments", "sleep 1 2"],
    ["runs another program by its path", "sleep 2; /openbao/userconfig/unseal"],
    ["runs another script with sh", "sleep 2; sh unseal"],
    ["sources another file", ". scripts/unseal"],
    ["sleeps in the background", "(sleep 30; bao operator unseal) &"],
    ["sleeps in a shell function", "pause() { sleep 1; }; pause; pause"],
    [
      "sleeps in a for loop that has no early exit",
      "for key in a b c; do bao operator unseal; sleep 2; done",
    ],
    ["sleeps in a while loop that does not poll the server", 'while [ "$n" -lt 24 ]; do sleep 5; done'],
    ["is too long to be parsed", "for ".repeat(100_000)],
    ["has thousands of unfinished loops, and a sleep with a variable", "for do ".repeat(2_800) + "sleep $x"],
  ] as const)
    it(`is unknown for a script that ${what}`, () => assert.equal(ofScript(script), "unknown"));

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
    it(`is described as "${how}" for the script ${JSON.stringify(script)}`, () => {
      const view = hookView({ lifecycle: { postStart: { exec: { command: ["sh", "-c", script] } } } });
      assert.deepEqual([view?.seconds, view?.how], [seconds, how]);
    });
});
