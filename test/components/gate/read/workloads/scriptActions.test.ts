import assert from "node:assert/strict";
import { readScripts } from "../../../../../components/gate/read/workloads/readScripts.ts";
import { initialises } from "../../../../../components/gate/read/workloads/scriptActions.ts";

const runsInit = async (...command: string[]) =>
  (await readScripts({ containers: [{ command }] }, () => Promise.resolve({}))).some(initialises);

describe("the search for Jobs that initialise OpenBao (I2)", () => {
  for (const command of [
    ["bao", "operator", "init"],
    ["sh", "-c", "bao operator init; bao operator init -status"],
    ["sh", "-c", "bao operator init -status || bao operator init -key-shares=1"],
    ["sh", "-c", "bao operator \\\n  init"],
    ["sh", "-c", "bao operator init -status=false"],
    ["sh", "-c", "curl -X PUT $BAO_ADDR/v1/sys/init"],
  ]) {
    it(`counts the container command ${JSON.stringify(command)} as initialising`, async () =>
      assert.equal(await runsInit(...command), true));
  }

  for (const command of [
    ["bao", "operator", "init", "-status"],
    ["sh", "-c", "if bao operator init -status; then exit 0; fi"],
    ["sh", "-c", "bao operator init \\\n  -address=http://x \\\n  -status"],
    ["sh", "-c", "bao operator unseal"],
    ["sh", "-c", "curl -s $BAO_ADDR/v1/sys/init | jq .initialized"],
    ["cat", "/keys/vault-init"],
  ]) {
    it(`does not count the container command ${JSON.stringify(command)} as initialising`, async () =>
      assert.equal(await runsInit(...command), false));
  }
});
