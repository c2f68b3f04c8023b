// Compares everything that OpenBao's OpenAPI document lists as readable: on file storage, after the Jobs'
// copy to Raft, and after their rollback. The variable BAO selects another OpenBao. Version 2.7 has no file
// storage, so its server is on Raft from the start, and restarts take the place of the copy and the rollback.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { textAt } from "../../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { openEntries, type OpenedEntries } from "../../../components/openbao/storageEntries/openEntries.ts";
import { outsideOwnPlaces } from "../../../components/openbao/storageEntries/ownPlaces.ts";
import { unfitKeys } from "../../../components/openbao/fileStorageNames.ts";
import { differenceNames } from "../../../components/openbao/inventory/compareInventory.ts";
import { HAS_FILE_STORAGE, isBaoSince, needsFileStorage } from "../../support/realServer/baoBinary.ts";
import { HAS_DIRECTORIES } from "./survey/fillEngines.ts";
import { ISSUER } from "./survey/fillIdentity.ts";
import { enableEverything, fillStore, NAMESPACES, startServices } from "./survey/fillStore.ts";
import { isIn, NOT_IN_INVENTORY, NOT_READ } from "./survey/pathTables.ts";
import { readEverything, type Survey } from "./survey/readEverything.ts";
import { raftKeys, unreadableKeys } from "./survey/storageEntries.ts";
import { SurveyedServer } from "./survey/surveyedServer.ts";
import { takeWatchedInventory, type WatchedInventory } from "./survey/watchedInventory.ts";

type Reading = Survey & WatchedInventory;

const inEachNamespace = (...paths: string[]): string[] =>
  NAMESPACES.flatMap((namespace) => paths.map((path) => namespace + path)).sort();

/** The scripts alone lose the issuer of identity tokens, because its storage key ends in a slash. */
const ISSUER_REQUESTS = inEachNamespace(
  "identity/oidc/config",
  "identity/oidc/.well-known/openid-configuration",
).map((path) => `GET ${path}`);

/** Returns the requests that only one of the surveys has, or whose answers differ. */
function differences({ answers: before }: Survey, { answers: after }: Survey): string[] {
  const requests = new Set([...before.keys(), ...after.keys()]);
  return [...requests].filter((one) => !isDeepStrictEqual(before.get(one), after.get(one))).sort();
}

function issuers({ answers }: Survey): unknown[] {
  return inEachNamespace("identity/oidc/config").map((path) =>
    textAt(answers.get(`GET ${path}`), "content", "issuer"),
  );
}

/** Describes the items that differ, apart from the issuer. */
function inventoryDifferences(before: Reading, after: Reading): string[] {
  return differenceNames(before.inventory, after.inventory, { volatile: [] }).filter(
    (line) => !/^not compared|identity\/oidc\/config"/.test(line),
  );
}

describe("a survey of every readable API path of the real OpenBao, on file storage, on Raft and after a rollback,", function () {
  this.timeout(600_000);
  const server = new SurveyedServer();
  /** The server with every engine and auth method, before any of them is filled. */
  let blank: Reading;
  let onFile: Reading;
  let onRaft: Reading;
  /** The server on Raft after a second round of writes. */
  let rewritten: Reading;
  let back: Reading;
  let unreadableOnRaft: readonly string[];
  let proof: OpenedEntries;
  let keysOnRaft: readonly string[];
  /** The status of the delta CRL before and after a restart, and before and after the rotation that follows the cutover. */
  const deltaCrl: Record<"file" | "rotation" | "raft", number[]> = { file: [], rotation: [], raft: [] };

  before(async () => {
    const services = await startServices();
    await server.install();
    const token = await createDocumentedToken();
    const read = async (before?: Reading): Promise<Reading> => ({
      ...(await readEverything((namespace) => server.api(namespace), NAMESPACES)),
      ...(await takeWatchedInventory(server.bao, token, before?.inventory)),
    });
    await enableEverything(server);
    await server.restart();
    blank = await read();
    await fillStore(server, services, 1);
    deltaCrl.file = await readDeltaCrlAround(() => server.restart());
    onFile = await read();
    await (HAS_FILE_STORAGE ? server.moveToRaft() : server.restart());
    onRaft = await read(onFile);
    unreadableOnRaft = await unreadableKeys(server);
    proof = await openEntries(server.bao, token, { isLeftOut: () => false });
    deltaCrl.rotation = await readDeltaCrlAround(() => server.api().read("pki/crl/rotate"));
    await fillStore(server, services, 2);
    deltaCrl.raft = await readDeltaCrlAround(() => server.restart());
    rewritten = await read();
    keysOnRaft = await raftKeys(server);
    await (HAS_FILE_STORAGE ? server.moveBack() : server.restart());
    back = await read(rewritten);
  });
  after(() => server.stop());

  async function createDocumentedToken(): Promise<string> {
    const policy = readFileSync(join(PROJECT_ROOT, "docs/openbao-policy.hcl"), "utf8");
    await server.api().write("sys/policies/acl/migration", { policy });
    const settings = { policies: ["migration"], no_default_policy: true };
    return textAt(await server.api().write("auth/token/create-orphan", settings), "auth", "client_token")!;
  }

  async function readDeltaCrlAround(change: () => Promise<unknown>): Promise<number[]> {
    const before = await server.api().status("GET", "pki/crl/delta");
    await change();
    return [before, await server.api().status("GET", "pki/crl/delta")];
  }

  it("reads every path successfully, except those that the table NOT_READ excludes with a reason", () => {
    const { operations } = onRaft;
    const answered = new Set([...onRaft.answered, ...rewritten.answered]);
    const unread = operations.filter(
      (one) => !answered.has(`${one.method} ${one.template}`) && !isIn(NOT_READ, one.template),
    );
    assert.deepEqual(unread, []);
    assert.ok(answered.size > 200, `The document has only ${answered.size} such paths.`);
  });

  it("changes every setting on file storage, and again on Raft except for the OIDC issuer, so that a lost setting would show", () => {
    const settings = [...onFile.answers].filter(
      ([, { method, template, isWritable, status }]) =>
        method === "GET" && isWritable && status === 200 && !/\{|\/lookup/.test(template),
    );
    const unchanged = (before: Survey, after: Survey) => {
      const changed = new Set(differences(before, after));
      return settings
        .map(([request]) => request)
        .filter((request) => !changed.has(request))
        .sort();
    };
    assert.deepEqual(unchanged(blank, onFile), []);
    assert.deepEqual(
      unchanged(onRaft, rewritten),
      inEachNamespace("identity/oidc/config").map((path) => `GET ${path}`),
    );
  });

  needsFileStorage().describe("with the copy and the rollback,", () => {
    it("finds that the copy to Raft loses only the issuer of identity tokens", () => {
      assert.deepEqual(differences(onFile, onRaft), ISSUER_REQUESTS);
      assert.deepEqual(
        [issuers(onFile), issuers(onRaft)],
        [
          [ISSUER, ISSUER],
          ["", ""],
        ],
      );
    });

    it("finds that the copy to Raft renames no storage entry except that of the OIDC issuer", () => {
      assert.deepEqual(unreadableOnRaft, [
        // These entries are outside the barrier, or sys/raw refuses to return them.
        "core/cluster/local/info",
        "core/hsm/barrier-unseal-keys",
        "core/keyring",
        "core/lock",
        ...(isBaoSince("2.5") ? [] : ["core/seal-config"]),
        "logical/*/oidc_tokens/config",
        "namespaces/*/logical/*/oidc_tokens/config",
        // The UI's headers are also kept outside the barrier, because a sealed server sends them.
        "sys/uiconfig_plaintext",
      ]);
    });

    it("finds that the trial migration's proof reports only the OIDC issuer's entries as unreadable", () => {
      const isIssuer = (key: string): boolean => key.endsWith("/oidc_tokens/config");
      assert.deepEqual(proof.unopened.map(isIssuer), [true, true], proof.unopened.join());
    });

    it("finds no storage key on Raft that file storage could not hold", () => {
      assert.ok(keysOnRaft.length > 500, `Raft has only ${keysOnRaft.length} entries.`);
      assert.deepEqual(unfitKeys(keysOnRaft), []);
    });

    it("finds no storage key outside the places that the Jobs know as OpenBao's own, apart from workflows/", () => {
      const outside = keysOnRaft.filter(outsideOwnPlaces([])).filter((key) => !key.startsWith("workflows/"));
      assert.deepEqual(outside, []);
    });

    it("finds that the rollback keeps everything, and that the OIDC issuer of the old file storage appears again", () => {
      assert.deepEqual(differences(rewritten, back), ISSUER_REQUESTS);
      assert.deepEqual(issuers(back), [ISSUER, ISSUER]);
    });

    // The PKI engine deletes "crls//ID-delta" after it has written "crls/ID-delta". Only file storage treats
    // both as the same key, and the server's cache hides the loss until the next start.
    it("finds that a restart loses the delta CRL on file storage but not on Raft, where a CRL rotation brings it back", () => {
      assert.deepEqual(deltaCrl, { file: [200, 204], rotation: [204, 200], raft: [200, 200] });
    });
  });

  describe("finds that the inventory, taken with the documented token,", () => {
    it("has an item for every path that can be written and read, except those that the table NOT_IN_INVENTORY excludes", () => {
      const stored = [...onFile.answers.values()].filter(
        ({ method, isWritable, status }) => method === "GET" && isWritable && status === 200,
      );
      const recorded = new Set(
        stored
          .filter(({ namespace, path }) => onFile.recordedPaths.has(namespace + path))
          .map(({ template }) => template),
      );
      const overlooked = stored.map(({ template }) => template).filter((one) => !recorded.has(one));
      assert.deepEqual(
        [...new Set(overlooked)].filter((one) => !isIn(NOT_IN_INVENTORY, one)),
        [],
      );
    });

    it("has the mounts that may use an external key, which OpenBao has since 2.7", () => {
      const grants = onFile.inventory.entries
        .map(({ name }) => name)
        .filter((name) => name.includes("/grants/"));
      const written = inEachNamespace("sys/external-keys/configs/round1/keys/round1/grants/transit/");
      assert.deepEqual(grants.sort(), isBaoSince("2.7") ? written : []);
    });

    it("can read every item, except RabbitMQ's connection, which the server does not return", () => {
      const { notCompared, entries } = onRaft.inventory;
      assert.deepEqual(
        notCompared,
        inEachNamespace("rabbitmq/config/connection (the server does not return it)"),
      );
      assert.deepEqual(
        entries.filter(({ digests }) => digests.includes("u")),
        [],
      );
    });

    it("is the same after the copy to Raft and after the rollback", () => {
      assert.deepEqual(inventoryDifferences(onFile, onRaft), []);
      assert.deepEqual(inventoryDifferences(rewritten, back), []);
    });

    it("records no unconfigured optional setting as an item, except a fixed list that stored inventories already contain", () => {
      const defaults = blank.inventory.entries
        .filter(({ kind, mount }) => /item|setting|quota/.test(kind) && !mount.startsWith("team/"))
        .map(({ name }) => name);
      // Stored inventories have these defaults as items, so they have to stay.
      assert.deepEqual(defaults.sort(), [
        "auth/cert/config",
        ...(HAS_DIRECTORIES ? ["auth/ldap/config"] : []),
        "kv-v2/config",
        "pki/config/auto-tidy",
        "pki/config/crl",
        "pki/config/issuers",
        "pki/config/keys",
        "pki/config/urls",
        "transit/config/keys",
      ]);
    });
  });
});
