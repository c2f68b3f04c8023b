import assert from "node:assert/strict";
import { Refused } from "../../../components/run/step.ts";
import { mountsWithPodToken, type FileSizes } from "../../../components/server/reviewerTokens.ts";
import { cutoverInventory } from "../../../components/steps/cutover/cutoverInventory.ts";
import { takeInventory } from "../../../components/openbao/inventory/inventory.ts";
import { inventoryKey, saveInventory } from "../../../components/openbao/inventory/inventoryStore.ts";
import { fakeServer } from "../../support/fakes/fakeOpenBao.ts";
import { ModelOpenBao, modelContent } from "../../support/fakes/modelOpenBao.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

const HOST = "https://10.96.0.1";
const POD_TOKEN_BYTES = 1200;
const statefulSet = {
  spec: {
    volumeClaimTemplates: [{ metadata: { name: "data" } }],
    template: {
      spec: {
        containers: [{ name: "openbao", volumeMounts: [{ name: "data", mountPath: "/openbao/data" }] }],
      },
    },
  },
};

function serverWith(ca = ""): StepFixture {
  const fixture = new StepFixture("inventory-cutover").statefulSet(1).pod("openbao-0");
  fixture.servers["openbao-0"] = {
    ...fakeServer("raft", "test-token"),
    data: {
      "GET /v1/sys/mounts": {},
      "GET /v1/sys/auth": { "k8s/": { type: "kubernetes", uuid: "u1" } },
      "GET /v1/auth/k8s/config": {
        token_reviewer_jwt_set: true,
        kubernetes_host: HOST,
        kubernetes_ca_cert: ca,
      },
    },
  };
  return fixture;
}

/** Returns the size of the file in which OpenBao keeps a config with such a token. */
function entryBytes(tokenBytes: number, ca: string): number {
  const stored = JSON.stringify({
    pem_keys: [],
    host: HOST,
    ca_cert: ca,
    token_reviewer_jwt: "t".repeat(tokenBytes),
    issuer: "",
    disable_iss_validation: true,
    disable_local_ca_jwt: false,
  });
  return `${JSON.stringify({ Value: Buffer.alloc(stored.length + 1 + 33).toString("base64") })}\n`.length;
}

async function doubted(sizes: FileSizes, ca = ""): Promise<string[]> {
  const context = serverWith(ca).with({});
  const container = { namespace: "openbao", pod: "openbao-0", container: "openbao" };
  const store = { sizes, container, statefulSet, timeoutMs: 1000 };
  return mountsWithPodToken(context.bao("openbao-0"), await context.token(), store);
}

describe("a stored token_reviewer_jwt (I55)", () => {
  for (const ca of ["", `${"c".repeat(64)}\n`.repeat(40)])
    it(`is accepted only if it is shorter than the pod's token, with a CA of ${ca.length} bytes`, async () => {
      const withToken = (bytes: number) =>
        doubted(async (_container, [, entry]) => {
          assert.equal(entry, "/openbao/data/auth/u1/_config");
          return `${POD_TOKEN_BYTES}\n${entryBytes(bytes, ca)}\n`;
        }, ca);
      assert.deepEqual(await withToken(POD_TOKEN_BYTES), ["auth/k8s/"]);
      assert.deepEqual(await withToken(POD_TOKEN_BYTES - 20), ["auth/k8s/"]);
      assert.deepEqual(await withToken(POD_TOKEN_BYTES - 100), []);
    });

  it("may be the pod's if a size is not known, or makes no sense", async () => {
    for (const output of ["", "1200\n", "1200\n0\n"])
      assert.deepEqual(await doubted(async () => output), ["auth/k8s/"]);
    assert.deepEqual(await doubted(() => Promise.reject(new Error("forbidden"))), ["auth/k8s/"]);
  });

  it("ends step inventory-cutover, which comes before the stop, unless the check is waived", async () => {
    const fixture = serverWith();
    const hmacKey = await inventoryKey(fixture.kube, "openbao");
    const names = await takeInventory(new ModelOpenBao(modelContent()), "token", {
      hmacKey,
      namesOnly: true,
    });
    await saveInventory(fixture.with({}), "cutover", names);
    await assert.rejects(
      cutoverInventory.verify(fixture.with({}), undefined),
      (error) => error instanceof Refused && error.hazard === "I55",
    );
    await cutoverInventory.verify(fixture.with({ reviewerTokenWaived: true }), undefined);
  });
});
