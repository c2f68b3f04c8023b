import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { sealEdit } from "../../../../components/checkout/sealEdit.ts";
import { editedValues, hardenedValues } from "../../../../components/openbao/config/hardenedValues.ts";
import { sealStanza } from "../../../../components/openbao/config/sealStanza.ts";
import { HELM_RELEASE_FILE, PLATFORM_TREE, releaseText } from "../../../../rehearsal/source/platformFiles.ts";
import { SEAL_NEEDS, STATIC, TRANSIT } from "../../../../rehearsal/source/sealValues.ts";

const DESCRIBED = { release: "openbao", namespace: "openbao" };
const LANDED = releaseText(readFileSync(join(PLATFORM_TREE, HELM_RELEASE_FILE), "utf8"), { storage: "raft" });
const wanted = (text: string, kind: keyof typeof SEAL_NEEDS) => ({
  seal: sealStanza(text),
  extra: { server: SEAL_NEEDS[kind] },
  keySecret: "openbao-unseal",
});
type Values = {
  server: { ha: { raft: { config: string } }; volumes: { name: string }[] } & Record<string, unknown>;
};
const valuesOf = (text: string) => (parse(text) as { spec: { values: Values } }).spec.values;

describe("the Helm values that stage harden writes to replace the stored unseal key", () => {
  it("refuse a new literal token, but keep one that an earlier release has committed", () => {
    const edit = (text: string, BAO_TOKEN: string): string =>
      sealEdit(text, "hr.yaml", DESCRIBED, {
        ...wanted(TRANSIT, "transit"),
        extra: { server: { extraEnvironmentVars: { BAO_TOKEN } } },
      });
    assert.throws(() => edit(LANDED, "canary"), /BAO_TOKEN, which must not get into Git/);
    const committed = edit(LANDED, "env://OTHER").replace("env://OTHER", "canary");
    assert.equal(edit(committed, "canary"), committed);
  });

  it("gain the seal stanza and its volume, and lose the unseal hook and the mounted key", () => {
    const edited = sealEdit(LANDED, "hr.yaml", DESCRIBED, wanted(STATIC, "static"));
    const { server } = valuesOf(edited);
    assert.match(server.ha.raft.config, /disable_standby_reads = true\n\nseal "static" \{/);
    assert.deepEqual(
      server.volumes.map(({ name }) => name),
      ["tmp", "seal"],
    );
    assert.equal(server["postStart"], undefined);
    assert.doesNotMatch(edited, /openbao-unseal|unseal-keys/);
    // Unrelated values stay, with their comments.
    assert.match(edited, /# Pinned: the chart's own version is newer/);
  });

  it("are the same in Git and in the live release, and a second edit changes nothing", () => {
    const how = wanted(TRANSIT, "transit");
    const edited = sealEdit(LANDED, "hr.yaml", DESCRIBED, how);
    const live = valuesOf(LANDED);
    assert.deepEqual(editedValues(live, hardenedValues(live, how)), valuesOf(edited));
    assert.equal(sealEdit(edited, "hr.yaml", DESCRIBED, how), edited);
  });

  it("lose only the unseal hook and the mounted key if key holders will unseal from then on", () => {
    const edited = sealEdit(LANDED, "hr.yaml", DESCRIBED, { extra: {}, keySecret: "openbao-unseal" });
    assert.equal(valuesOf(edited).server.ha.raft.config, valuesOf(LANDED).server.ha.raft.config);
    assert.equal(valuesOf(edited).server["postStart"], undefined);
    assert.doesNotMatch(edited, /openbao-unseal|unseal-keys/);
  });

  it("are refused if the config already has a different seal, or is not in these values", () => {
    const edited = sealEdit(LANDED, "hr.yaml", DESCRIBED, wanted(STATIC, "static"));
    assert.throws(
      () => sealEdit(edited, "hr.yaml", DESCRIBED, wanted(TRANSIT, "transit")),
      /seal stanza \(type static\) that differs/,
    );
    assert.throws(() => hardenedValues({ server: {} }, wanted(STATIC, "static")), /not in these Helm values/);
  });
});

describe("the seal stanza of the config", () => {
  it("must be exactly one seal block, not Shamir, and must contain no credential", () => {
    assert.equal(sealStanza(TRANSIT).type, "transit");
    for (const wrong of ["", "ui = true", `${STATIC}${TRANSIT}`, 'seal "shamir" {}', `${STATIC}ui = true`])
      assert.throws(() => sealStanza(wrong), /expected one block|unexpected|seal/i, wrong);
    assert.throws(() => sealStanza('seal "transit" {\n  token = "s.abcdefgh"\n}\n'), /contains a credential/);
  });
});
