import assert from "node:assert/strict";
import {
  rejectsStandby,
  waitsForUnseal,
} from "../../../../../components/gate/read/workloads/followerScripts";
import { readHandler } from "../../../../../components/gate/read/workloads/readScripts";
import { unsealOnce } from "../../../../../rehearsal/source/sealValues";

const HEALTH = "http://127.0.0.1:8200/v1/sys/health";

const textOf = (...command: string[]) =>
  readHandler({}, {}, { exec: { command } }, () => Promise.resolve({}));
const shell = (script: string) => textOf("/bin/sh", "-c", script);

describe("the search for a probe command that fails on a standby", () => {
  for (const [script, expected] of [
    [`wget -qO /dev/null "${HEALTH}?sealedcode=200&uninitcode=200"`, true],
    ["curl -ksf $BAO_ADDR/v1/sys/health >/dev/null 2>&1 || exit 1", true],
    [`set -e\ncurl --fail '${HEALTH}?standbyok=false'\necho ok`, true],
    [`wget -qO- "${HEALTH}?sealedcode=200&standbyok=true"`, false],
    [`wget -qO- "${HEALTH}?standbycode=204"`, false],
    [`wget -qO- "${HEALTH}?$QUERY"`, false],
    [`curl -s ${HEALTH}`, false],
    [`curl -fG -d standbyok=true ${HEALTH}`, false],
    [`wget -qO- ${HEALTH} || true`, false],
    [`wget -qO- ${HEALTH}; exit 0`, false],
    [`wget -S ${HEALTH} 2>&1 | grep HTTP/`, false],
    [`pidof bao && exit 0\nwget -qO- ${HEALTH}`, false],
    ["wget -qO- http://openbao-active:8200/v1/sys/health", false],
    ["bao status; [ $? -ne 1 ]", false],
  ] as const)
    it(`does ${expected ? "" : "not "}match ${JSON.stringify(script)}`, async () =>
      assert.equal(rejectsStandby(await shell(script), true), expected));

  it("also matches a wget of sys/health that runs without a shell", async () =>
    assert.equal(rejectsStandby(await textOf("wget", "-q", "--spider", HEALTH), false), true));

  it("does not match a sidecar's probe that takes the address from a variable", () =>
    assert.equal(rejectsStandby("curl -f $BAO_ADDR/v1/sys/health", false), false));
});

describe("the search for a hook that waits until the server is unsealed", () => {
  for (const [script, expected] of [
    ["[ -s /k ] || exit 0\nuntil bao status > /dev/null 2>&1; do\n bao write sys/unseal key=@/k\ndone", true],
    ["while ! vault status -tls-skip-verify\ndo sleep 1; done", true],
    ["until bao status -format=json | grep -q '\"sealed\": false'; do sleep 1; done", true],
    ["while bao status | grep -q 'Sealed.*true'; do sleep 1; done", true],
    [`until wget -qO- "${HEALTH}?standbyok=true&a=b"; do sleep 1; done`, true],
    ["while true; do bao status && break; sleep 1; done", true],
    ["while :; do\n if bao status &>/dev/null; then exit 0; fi\n sleep 1\ndone", true],
    [unsealOnce(1), false],
    ["until bao status; do n=$((n+1)); [ $n -gt 9 ] && break; sleep 1; done", false],
    ["until bao status | grep -q Sealed; do sleep 1; done", false],
    ["until bao status | grep -q 'Sealed.*true'; do sleep 1; done", false],
    ["while ! bao status && [ $n -lt 9 ]; do sleep 1; done", false],
    [`until wget -qO- "${HEALTH}?sealedcode=200&uninitcode=200"; do sleep 1; done`, false],
    ["(until bao status; do sleep 1; done) >/dev/null 2>&1 &", false],
    ["timeout 20 sh -c 'until bao status; do sleep 1; done'; exit 0", false],
    ["bao operator init -status || exit 0\nuntil bao status; do sleep 1; done", false],
    ['[ "$HOSTNAME" = openbao-0 ] || exit 0\nuntil bao status; do sleep 1; done', false],
    ["until bao status -address=http://other:8200; do sleep 1; done", false],
    ["until a; do ".repeat(5000), false],
  ] as const)
    it(`does ${expected ? "" : "not "}match ${JSON.stringify(script.slice(0, 70))}`, async () =>
      assert.equal(waitsForUnseal(await shell(script)), expected));
});
