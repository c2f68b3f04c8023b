import assert from "node:assert/strict";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { OpenBaoUnreachable } from "../../../../components/openbao/openBaoClient.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";
import { TokenRefused } from "../../../../components/openbao/inventory/inventoryReader.ts";

const TOP = "sys/workflows/manage/";
const WORKFLOWS = ["shop", "shop/eu/look", "shop/pay"];
/** What OpenBao 2.7.4 lists in each folder. */
const WHOLE_PATHS = {
  "": ["shop", "shop/"],
  "shop/": ["shop/eu/", "shop/pay"],
  "shop/eu/": ["shop/eu/look"],
};

/** @param lists the keys of each folder. At any other LIST, the server closes the connection, as OpenBao 2.6 does. */
async function inventoryOf(scanStatus: number, lists: Record<string, string[]> = {}) {
  const more = Object.fromEntries([
    ...WORKFLOWS.map((name) => [`GET ${TOP}${name}`, { workflow: name }]),
    ...Object.entries(lists).map(([folder, keys]) => [`LIST ${TOP}${folder}`, { keys }]),
  ]) as Record<string, object>;
  const bao = new ModelOpenBao({ ...modelContent(), hasPlugin: false, more });
  const request = bao.request.bind(bao);
  bao.request = (method, path, call) => {
    if (path === `/v1/${TOP}?scan=true`)
      return Promise.resolve({
        status: scanStatus,
        body: { data: scanStatus === 200 && { keys: WORKFLOWS } },
      });
    const isFatal = method === "LIST" && path.startsWith(`/v1/${TOP}`) && !more[`LIST ${path.slice(4)}`];
    return isFatal ? Promise.reject(new OpenBaoUnreachable("socket hang up")) : request(method, path, call);
  };
  const { entries, notCompared } = await takeInventory(bao, "token", { hmacKey: Buffer.alloc(32, 1) });
  const names = entries.flatMap(({ name }) => (name.startsWith(TOP) ? name.slice(TOP.length) : []));
  return { names: names.sort(), notCompared };
}

describe("the inventory's workflows", () => {
  simulateTime();
  const ALL = { names: WORKFLOWS, notCompared: [] };

  it("include those in folders, which a scan finds", async () =>
    assert.deepEqual(await inventoryOf(200), ALL));

  it("are listed folder by folder on OpenBao 2.7.3 and newer, if the token may not scan", async () =>
    assert.deepEqual(await inventoryOf(403, WHOLE_PATHS), ALL));

  it("are refused if the token may not scan, and the server cannot list a folder", async () => {
    await assert.rejects(inventoryOf(403), TokenRefused);
    await assert.rejects(inventoryOf(403, { "": ["shop", "shop"] }), TokenRefused);
  });

  it("are reported as not compared if the scan fails", async () =>
    assert.deepEqual((await inventoryOf(500)).notCompared, [`${TOP} (LIST answered 500)`]));

  it("are empty on a version without workflows", async () =>
    assert.deepEqual(await inventoryOf(404), { names: [], notCompared: [] }));
});
