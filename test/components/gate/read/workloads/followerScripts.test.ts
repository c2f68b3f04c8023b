import assert from "node:assert/strict";
import {
  rejectsStandby,
  waitsForUnseal,
} from "../../../../../components/gate/read/workloads/followerScripts.ts";
import { readHandler } from "../../../../../components/gate/read/workloads/readScripts.ts";
import { unsealOnce } from "../../../../../rehearsal/source/sealValues.ts";

const HEALTH = "http://127.0.0.1:8200/v1/sys/health";

const textOf = (...command: string[]) =>
  readHandler({}, {}, { exec: { command } }, () => Promise.resolve({}));
const shell = (script: string) => textOf("/bin/sh", "-c", script);

describe("the search for a probe command that fails on a standby", () => {
  for (const [what, script, expected] of [
    [
      "a wget of sys/health that sets sealedcode and uninitcode, but not standbyok",
      `wget -qO /dev/null "${HEALTH}?sealedcode=200&uninitcode=200"`,
      true,
    ],
    [
      "a curl -f of sys/health at $BAO_ADDR that exits with 1 on failure",
      "curl -ksf $BAO_ADDR/v1/sys/health >/dev/null 2>&1 || exit 1",
      true,
    ],
    [
      "a curl --fail with standbyok=false in a script with set -e",
      `set -e\ncurl --fail '${HEALTH}?standbyok=false'\necho ok`,
      true,
    ],
    ["a wget with standbyok=true", `wget -qO- "${HEALTH}?sealedcode=200&standbyok=true"`, false],
    ["a wget with standbycode=204", `wget -qO- "${HEALTH}?standbycode=204"`, false],
    ["a wget whose query comes from a variable", `wget -qO- "${HEALTH}?$QUERY"`, false],
    ["a curl without -f, which ignores the HTTP status", `curl -s ${HEALTH}`, false],
    ["a curl that passes standbyok=true with -d", `curl -fG -d standbyok=true ${HEALTH}`, false],
    ["a wget that is followed by || true", `wget -qO- ${HEALTH} || true`, false],
    ["a wget that is followed by exit 0", `wget -qO- ${HEALTH}; exit 0`, false],
    ["a wget whose output is piped to grep", `wget -S ${HEALTH} 2>&1 | grep HTTP/`, false],
    ["a script that can exit with 0 before its wget", `pidof bao && exit 0\nwget -qO- ${HEALTH}`, false],
    [
      "a wget of the active Service instead of the pod itself",
      "wget -qO- http://openbao-active:8200/v1/sys/health",
      false,
    ],
    ["a script that runs only bao status", "bao status; [ $? -ne 1 ]", false],
  ] as const)
    it(`${expected ? "matches" : "does not match"} ${what}`, async () =>
      assert.equal(rejectsStandby(await shell(script), true), expected));

  it("also matches a wget of sys/health that runs without a shell", async () =>
    assert.equal(rejectsStandby(await textOf("wget", "-q", "--spider", HEALTH), false), true));

  it("does not match a sidecar's probe that takes the address from a variable", () =>
    assert.equal(rejectsStandby("curl -f $BAO_ADDR/v1/sys/health", false), false));
});

describe("the search for a hook that waits until the server is unsealed", () => {
  for (const [what, script, expected] of [
    [
      "a loop that sends the unseal key until bao status succeeds",
      "[ -s /k ] || exit 0\nuntil bao status > /dev/null 2>&1; do\n bao write sys/unseal key=@/k\ndone",
      true,
    ],
    [
      "a loop that runs while vault status fails",
      "while ! vault status -tls-skip-verify\ndo sleep 1; done",
      true,
    ],
    [
      "a loop that runs until the JSON of bao status has sealed: false",
      "until bao status -format=json | grep -q '\"sealed\": false'; do sleep 1; done",
      true,
    ],
    [
      "a loop that runs while bao status prints Sealed true",
      "while bao status | grep -q 'Sealed.*true'; do sleep 1; done",
      true,
    ],
    [
      "a loop that runs until sys/health succeeds with standbyok=true",
      `until wget -qO- "${HEALTH}?standbyok=true&a=b"; do sleep 1; done`,
      true,
    ],
    [
      "an endless loop that breaks when bao status succeeds",
      "while true; do bao status && break; sleep 1; done",
      true,
    ],
    [
      "an endless loop that exits when bao status succeeds",
      "while :; do\n if bao status &>/dev/null; then exit 0; fi\n sleep 1\ndone",
      true,
    ],
    ["the rehearsal's unseal hook, whose loop also ends on a sealed server", unsealOnce(1), false],
    [
      "a loop that breaks after ten attempts",
      "until bao status; do n=$((n+1)); [ $n -gt 9 ] && break; sleep 1; done",
      false,
    ],
    [
      "a loop that ends as soon as bao status prints any seal state",
      "until bao status | grep -q Sealed; do sleep 1; done",
      false,
    ],
    [
      "a loop that ends when the server is sealed",
      "until bao status | grep -q 'Sealed.*true'; do sleep 1; done",
      false,
    ],
    [
      "a loop whose condition limits the number of attempts",
      "while ! bao status && [ $n -lt 9 ]; do sleep 1; done",
      false,
    ],
    [
      "a loop on sys/health that also accepts a sealed or uninitialised server",
      `until wget -qO- "${HEALTH}?sealedcode=200&uninitcode=200"; do sleep 1; done`,
      false,
    ],
    ["a loop that runs in the background", "(until bao status; do sleep 1; done) >/dev/null 2>&1 &", false],
    [
      "a loop that runs under timeout",
      "timeout 20 sh -c 'until bao status; do sleep 1; done'; exit 0",
      false,
    ],
    [
      "a script that exits before its loop if the server is not initialised",
      "bao operator init -status || exit 0\nuntil bao status; do sleep 1; done",
      false,
    ],
    [
      "a script that reaches its loop only in openbao-0",
      '[ "$HOSTNAME" = openbao-0 ] || exit 0\nuntil bao status; do sleep 1; done',
      false,
    ],
    [
      "a loop that waits for another server",
      "until bao status -address=http://other:8200; do sleep 1; done",
      false,
    ],
    ["a script of 5,000 nested loops that are never closed", "until a; do ".repeat(5000), false],
  ] as const)
    it(`${expected ? "matches" : "does not match"} ${what}`, async () =>
      assert.equal(waitsForUnseal(await shell(script)), expected));
});
