import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type AddressInfo, type Server } from "node:net";
import { takeInventory } from "../../../../components/openbao/inventory/inventory.ts";
import { InventoryReader, NotActive } from "../../../../components/openbao/inventory/inventoryReader.ts";
import { openBaoAt, type OpenBaoReply } from "../../../../components/openbao/openBaoClient.ts";
import { ModelOpenBao, modelContent } from "../../../support/fakes/modelOpenBao.ts";
import { prints } from "../../../support/printed.ts";

/** OpenBao accepts each of these names (helper/namespace/namespace.go, Validate). */
const NAMES = ["team", "team@x", "a:b", "(a)", "müller", "100%", "a?b#c", "名前", "a&b=c;d,e$f"];

/** Returns the reply of a server whose content is all in the child namespace `name`. */
function answer(name: string, inside: ModelOpenBao, method: string, target: string): Promise<OpenBaoReply> {
  const [coded = "", query = ""] = target.split("?");
  const path = decodeURIComponent(coded);
  const own = `/v1/${name}/`;
  if (path.startsWith(own)) return inside.request(method, `/v1/${path.slice(own.length)}?${query}`);
  const root: Record<string, object> = {
    "/v1/sys/mounts": {},
    "/v1/sys/auth": {},
    "/v1/sys/audit": {},
    "/v1/sys/namespaces": { keys: [`${name}/`] },
  };
  return Promise.resolve({ status: path in root ? 200 : 404, body: { data: root[path] } });
}

/** Uses a plain socket, because Node's HTTP server does not accept the method LIST. */
async function serving(name: string): Promise<Server> {
  const inside = new ModelOpenBao({ ...modelContent(), transit: {} });
  const server = createServer((socket) =>
    socket
      .on("error", () => undefined)
      .on("data", (data) => {
        const [method = "", target = ""] = data.toString("latin1").split(" ");
        void answer(name, inside, method, target).then(({ status, body }) => {
          const text = JSON.stringify(body);
          socket.write(
            `HTTP/1.1 ${status} Word\r\ncontent-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
          );
        });
      }),
  ).listen(0, "127.0.0.1");
  await once(server, "listening");
  return server;
}

describe("reading an OpenBao namespace that is locked or sealed", () => {
  const closed: Record<string, RegExp> = {
    "API access to this namespace has been locked by an administrator":
      /^namespace "team\/a" is locked, [^]*bao namespace unlock team\/a$/,
    "namespace is sealed": /^namespace "team\/a" is sealed, [^]*bao namespace unseal team\/a$/,
  };
  for (const [said, words] of Object.entries(closed))
    it(`fails with its name and the command that opens it, and not as a lost leadership, if the server answers "${said}"`, async () => {
      const reply = { status: 503, body: { errors: [said] } };
      const bao = { where: "openbao-0", request: () => Promise.resolve(reply), close: () => undefined };
      await assert.rejects(new InventoryReader(bao, "token").read("team/a/", "sys/mounts"), prints(words));
      await assert.rejects(new InventoryReader(bao, "token").read("", "sys/mounts"), NotActive);
    });
});

describe("the inventory of an OpenBao namespace whose name needs URL encoding", () => {
  for (const name of NAMES)
    it(`includes the secrets of namespace "${name}"`, async () => {
      const server = await serving(name);
      const bao = openBaoAt(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
      try {
        const { entries } = await takeInventory(bao, "token", { hmacKey: Buffer.alloc(32, 1) });
        assert.ok(entries.some((entry) => entry.name === `${name}/old/app/db`));
      } finally {
        bao.close();
        server.close();
      }
    });
});
