import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { parse, stringify } from "yaml";
import { valuesAt } from "../../../components/checkout/committedValues.ts";
import { land, type LandPlan } from "../../../components/checkout/landing.ts";
import { patchEdit } from "../../../components/checkout/patchEdit.ts";
import { at } from "../../../components/cluster/fields.ts";
import { editedValues, hardenedValues } from "../../../components/openbao/config/hardenedValues.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import { BASE, overlayRepository, SERVER } from "../../support/fixtures/overlayRepository.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const PATCH = "apps/staging/raft.yaml";
const OVERLAY = "apps/staging/kustomization.yaml";
const OWN_PATCH = `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: openbao
  namespace: openbao
spec:
  values:
    server:
      # Staging has cheaper disks.
      dataStorage:
        storageClass: slow
`;
const LISTING = "resources: [../base]\npatches:\n  - path: raft.yaml\n";
const HARDEN = { extra: {}, keySecret: "openbao-unseal" };

function setUp(files: Record<string, string> = {}, more: Partial<LandPlan> = {}) {
  const { checkout, git } = overlayRepository(files);
  const plan: LandPlan = {
    checkout,
    branch: "openbao-raft",
    helmRelease: BASE,
    patch: PATCH,
    replicasVariable: "openbao_replicas",
    release: "openbao",
    namespace: "openbao",
    replicas: 3,
    ...more,
  };
  const read = (file: string) => readFileSync(join(checkout, file), "utf8");
  return { plan, git, read, changed: () => git("diff", "--name-only", "main", "HEAD").split("\n") };
}

describe("stage land with the config key git.patch (F121)", () => {
  it("creates the patch, lists it in the overlay, and leaves the base as it is", async () => {
    const { plan, read, changed } = setUp();
    const { values, files } = await land(plan);
    assert.deepEqual(changed(), [OVERLAY, PATCH]);
    assert.deepEqual(files, [PATCH, OVERLAY]);
    assert.deepEqual(parse(read(OVERLAY)), { resources: ["../base"], patches: [{ path: "raft.yaml" }] });
    assert.deepEqual(at(parse(read(PATCH)), "metadata"), { name: "openbao", namespace: "openbao" });
    assert.equal(at(values, "server", "ha", "replicas"), 3);
    assert.equal(at(values, "server", "standalone", "enabled"), false);
    assert.match(String(at(values, "server", "ha", "raft", "config")), /storage "raft"/);
  });

  it("finds nothing to do the second time, and reports the same files", async () => {
    const { plan } = setUp();
    const [first, second] = [await land(plan), await land(plan)];
    assert.deepEqual([second.commits, second.files, second.head], [[], first.files, first.head]);
  });

  it("adds to a patch that the overlay has already, and keeps its values and comments", async () => {
    const { plan, read, changed } = setUp({ [PATCH]: OWN_PATCH, [OVERLAY]: LISTING });
    const { values } = await land(plan);
    assert.deepEqual(changed(), [PATCH]);
    assert.ok(read(PATCH).startsWith(OWN_PATCH));
    assert.equal(at(values, "server", "dataStorage", "storageClass"), "slow");
  });

  it("derives the config for Raft from the patch's own server config", async () => {
    const config = `${SERVER.standalone.config}log_level = "debug"\n`;
    const own = merged(parse(OWN_PATCH), { spec: { values: { server: { standalone: { config } } } } });
    const { values } = await land(setUp({ [PATCH]: stringify(own), [OVERLAY]: LISTING }).plan);
    assert.match(String(at(values, "server", "ha", "raft", "config")), /log_level = "debug"/);
  });

  it("replaces the patch's values that kept this server on file storage while the base already selects Raft", async () => {
    const { plan: first, read } = setUp({}, { patch: undefined });
    await land(first);
    const server = { standalone: SERVER.standalone, ha: { enabled: false, raft: { enabled: false } } };
    const rescue = stringify(merged(parse(OWN_PATCH), { spec: { values: { server } } }));
    const { plan, changed } = setUp({ [BASE]: read(BASE), [PATCH]: rescue, [OVERLAY]: LISTING });
    const { values } = await land(plan);
    assert.deepEqual(changed(), [PATCH]);
    assert.deepEqual(at(values, "server", "ha"), parse(read(BASE)).spec.values.server.ha);
    assert.equal(at(values, "server", "standalone", "enabled"), false);
  });

  it("creates a missing folder, and lists the patch in the nearest kustomization above it", async () => {
    const { plan, read } = setUp({}, { patch: "apps/staging/patches/raft.yaml" });
    await land(plan);
    assert.deepEqual(at(parse(read(OVERLAY)), "patches"), [{ path: "patches/raft.yaml" }]);
  });

  it("gives the patch the base's name and namespace if the overlay changes them", async () => {
    const { plan, read } = setUp({}, { ref: { name: "staging-openbao", namespace: "staging" } });
    await land(plan);
    assert.deepEqual(at(parse(read(PATCH)), "metadata"), { name: "openbao", namespace: "openbao" });
  });

  it("ignores the patch when it computes the values of a commit whose kustomization no longer lists the patch", async () => {
    const { plan, git } = setUp();
    const { head } = await land(plan);
    git("checkout", "main", "--", OVERLAY);
    git("commit", "-qm", "Resolve a conflict");
    const enabledAt = async (commit: string) =>
      at(await valuesAt(plan, git("rev-parse", commit)), "server", "ha", "enabled");
    assert.deepEqual(
      [await enabledAt("main"), await enabledAt(head), await enabledAt("HEAD")],
      [undefined, true, undefined],
    );
  });

  it("removes the unseal hook and the key's volume through the patch in stage harden", async () => {
    const { plan, read, changed } = setUp();
    await land(plan);
    const { values } = await land({ ...plan, harden: HARDEN });
    assert.deepEqual(changed(), [OVERLAY, PATCH]);
    assert.deepEqual(hardenedValues(values, HARDEN), []);
    const { postStart, volumes, volumeMounts } = parse(read(PATCH)).spec.values.server;
    assert.deepEqual(
      { postStart, volumes, volumeMounts },
      { postStart: null, volumes: [SERVER.volumes[1]], volumeMounts: [] },
    );
    assert.deepEqual((await land({ ...plan, harden: HARDEN })).commits, []);
  });

  it("writes only to the second values file with plain Helm, also in stage harden", async () => {
    const files = { "values.yaml": stringify({ server: SERVER }), "staging.yaml": "{}\n" };
    const { plan, changed } = setUp(files, {
      helmRelease: "values.yaml",
      plainValues: true,
      patch: "staging.yaml",
    });
    assert.match((await land(plan)).themes.join(), /must pass this file after all other values/);
    const { values } = await land({ ...plan, harden: HARDEN });
    assert.deepEqual(changed(), ["staging.yaml"]);
    assert.equal(at(values, "server", "ha", "replicas"), 3);
    assert.equal(at(values, "server", "postStart"), undefined);
  });

  for (const [title, files, more, message] of [
    ["a patch outside every overlay", {}, { patch: "raft.yaml" }, /no kustomization in this folder or above/],
    ["a JSON patch", { [PATCH]: "- { op: add, path: /a, value: 1 }\n" }, {}, /has no HelmRelease openbao/],
    [
      "a patch for a HelmRelease whose name is only a part of this HelmRelease's name",
      { [PATCH]: OWN_PATCH.replace("name: openbao", "name: bao") },
      {},
      /another name or namespace than the HelmRelease in apps\/base/,
    ],
    [
      "a patch for a HelmRelease in another namespace",
      { [PATCH]: OWN_PATCH.replace("namespace: openbao", "namespace: second") },
      {},
      /another name or namespace than the HelmRelease in apps\/base/,
    ],
    [
      "a patch that targets every HelmRelease",
      { [PATCH]: OWN_PATCH, [OVERLAY]: `${LISTING}    target: { kind: HelmRelease }\n` },
      {},
      /does not name one object/,
    ],
    [
      "a patch with a $patch directive",
      { [PATCH]: `${OWN_PATCH}      $patch: replace\n` },
      {},
      /directive \$patch/,
    ],
    [
      "a second values file that does not exist",
      { "v.yaml": "{}\n" },
      { helmRelease: "v.yaml", plainValues: true },
      /no committed file/,
    ],
  ] as const) {
    it(`refuses ${title}, and creates no branch`, async () => {
      const { plan, git } = setUp(files, more);
      await assert.rejects(land(plan), message);
      assert.equal(git("branch", "--list", "openbao-raft"), "");
    });
  }

  it("refuses a patch in a linked folder that is outside the checkout", async () => {
    const { plan, git } = setUp({}, { patch: "apps/staging/link/raft.yaml" });
    const outside = tempFolder("outside");
    symlinkSync(outside, join(plan.checkout, "apps/staging/link"));
    git("add", ".");
    git("commit", "-qm", "Add a link");
    await assert.rejects(land(plan), /leads out of the checkout/);
    assert.equal(existsSync(join(outside, "raft.yaml")), false);
  });

  it("continues after a run that was killed between writing the patch and listing it", async () => {
    const finished = setUp();
    await land(finished.plan);
    const { plan, git, changed } = setUp();
    git("switch", "-qc", "openbao-raft");
    mkdirSync(join(plan.checkout, "apps/staging"), { recursive: true });
    writeFileSync(join(plan.checkout, PATCH), finished.read(PATCH));
    await land(plan);
    assert.deepEqual(changed(), [OVERLAY, PATCH]);
  });
});

describe("the edit of a patch", () => {
  it("makes base and patch merge to the hardened values, whichever of them defines the volumes and the postStart hook", async () => {
    const part = fc.record(
      {
        postStart: fc.constant(SERVER.postStart),
        volumes: fc.subarray(SERVER.volumes, { minLength: 1 }),
        volumeMounts: fc.constant(SERVER.volumeMounts),
      },
      { requiredKeys: [] },
    );
    const release = { release: "openbao", namespace: "openbao", plainValues: true };
    const wanted = { ...HARDEN, extra: { server: { volumes: [{ name: "seal", emptyDir: {} }] } } };
    const property = fc.property(part, part, (below, above) => {
      const [base, own] = [{ server: { a: 1, ...below } }, { server: { b: 1, ...above } }];
      const before = merged(base, own);
      const text = patchEdit(
        { file: "a", text: stringify(base) },
        { file: "b", text: stringify(own) },
        release,
        ({ values }) => hardenedValues(values, wanted),
      );
      const expected = editedValues(before, hardenedValues(before, wanted));
      assert.deepEqual(merged(base, parse(text)), JSON.parse(JSON.stringify(expected)));
    });
    await fc.assert(property, { seed: 1, numRuns: 100 });
  });
});
