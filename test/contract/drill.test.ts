import assert from "node:assert/strict";
import { join } from "node:path";
import { textAt } from "../../components/cluster/fields.ts";
import { health, sealStatusIfUp, unseal } from "../../components/openbao/openBaoStatus.ts";
import { mountsOfCopy } from "../../components/openbao/passiveEngines.ts";
import { isolatedSnapshot } from "../../components/openbao/snapshot/isolatedSnapshot.ts";
import { forceSnapshot, saveSnapshot } from "../../components/openbao/snapshot/snapshotTransfer.ts";
import { until } from "../../components/run/until.ts";
import { ensureBao } from "../support/realServer/baoBinary.ts";
import { initialised, RealBao, type Keys } from "../support/realServer/realBao.ts";
import { tempFolder } from "../support/tempFolder.ts";
import { FakePostgres } from "./fakePostgres.ts";

const comes = (what: string, look: () => boolean | Promise<boolean>) =>
  until(what, 120, async () => ((await look()) ? { value: true } : { seen: "not yet" }));

describe("the isolated snapshot of the restore drill, on the real OpenBao,", () => {
  const folder = tempFolder("drill");
  const postgres = new FakePostgres();
  const servers: RealBao[] = [];
  let keys: Keys;

  before(ensureBao);
  after(async () => {
    postgres.stop();
    for (const server of servers) await server.stop();
  });

  async function emptyServer(name: string): Promise<[RealBao, Keys]> {
    const server = new RealBao(join(folder, name), name);
    servers.push(server);
    await server.start();
    return [server, await initialised(server)];
  }

  async function restored(name: string, snapshot: Parameters<typeof forceSnapshot>[2]): Promise<RealBao> {
    const [server, { token }] = await emptyServer(name);
    await forceSnapshot(server.bao, token, snapshot, 60_000);
    await comes("the server to seal itself", async () => (await sealStatusIfUp(server.bao))?.sealed === true);
    await server.stop();
    await server.start();
    await unseal(server.bao, keys.key);
    await comes("the server to serve", async () => (await health(server.bao)) === 200);
    return server;
  }

  it("has the secrets, but rotates no static role and revokes no lease in a database, unlike the complete snapshot", async () => {
    const [source, own] = await emptyServer("source");
    keys = own;
    const call = async ({ bao }: RealBao, method: string, path: string, body?: object) => {
      const reply = await bao.request(method, `/v1/${path}`, { token: keys.token, ...(body && { body }) });
      assert.ok(reply.status < 300, `${path}: ${JSON.stringify(reply.body)}`);
      return reply.body;
    };
    await call(source, "POST", "sys/mounts/kv", { type: "kv" });
    await call(source, "POST", "kv/a", { is: "there" });
    await call(source, "POST", "sys/mounts/db", { type: "database" });
    const database = {
      plugin_name: "postgresql-database-plugin",
      connection_url: await postgres.start(),
      allowed_roles: "*",
    };
    await call(source, "POST", "db/config/shop", database);
    const role = { db_name: "shop", creation_statements: "CREATE", revocation_statements: "REVOKE" };
    await call(source, "POST", "db/roles/app", { ...role, default_ttl: 10 });
    const rotated = { db_name: "shop", username: "app", rotation_statements: "ROTATE" };
    await call(source, "POST", "db/static-roles/fixed", { ...rotated, rotation_period: 5 });
    const { quiet } = await mountsOfCopy(source.bao, keys.token);
    await call(source, "GET", "db/creds/app");
    const file = join(folder, "a.snap");
    await saveSnapshot(source.bao, keys.token, file, 60_000);
    await source.stop();
    [postgres.connections, postgres.statements.length] = [0, 0];

    const drill = await restored("drill", await isolatedSnapshot(file, quiet));
    assert.equal(textAt(await call(drill, "GET", "kv/a"), "data", "is"), "there");
    // After this wait, both the rotation and the revocation would be due. The engine checks every five
    // seconds.
    const end = performance.now() + 11_000;
    await comes("the time in which it would act", () => performance.now() >= end);
    assert.equal(postgres.connections, 0);

    await restored("whole", file);
    await comes("the whole snapshot's server to act", () =>
      ["REVOKE", "ROTATE"].every((one) => postgres.statements.includes(one)),
    );
  });
});
