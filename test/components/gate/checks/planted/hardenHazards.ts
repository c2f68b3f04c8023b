import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT_TOKEN, SECRET } from "../../../../support/fixtures/gateFixture.ts";
import type { PlantedHazard } from "./plantedHazard.ts";
import { PERMISSIONS } from "./tokenHazards.ts";

const REVOKE = { stage: "harden", harden: { rootToken: "revoke" } };
const STANZA = 'seal "static" {\n  current_key_id = "1"\n  current_key = "file:///openbao/seal/key"\n}\n';

const folder = mkdtempSync(join(tmpdir(), "token-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
const tokenFile = join(folder, "token");
writeFileSync(tokenFile, ROOT_TOKEN);
const values = join(folder, "values.yaml");
writeFileSync(values, `server: { extraEnvironmentVars: { BAO_TOKEN: ${ROOT_TOKEN} } }`);

export const hardenHazards: readonly PlantedHazard[] = [
  {
    check: "harden-seal",
    title: "that the file with the seal stanza does not exist (I45)",
    plant: () => undefined,
    config: { stage: "harden", harden: { seal: { stanza: "/nowhere/seal.hcl" }, keepKeyIn: "key" } },
    found: /"\/nowhere\/seal\.hcl" cannot be read \(ENOENT\)/,
  },
  {
    check: "harden-seal",
    title: "a seal that needs a KMS plugin, which OpenBao 2.4 does not support (I45)",
    plant: () => undefined,
    config: {
      stage: "harden",
      harden: {
        seal: { stanza: `plugin_directory = "/p"\nplugin "kms" "static" {}\n${STANZA}` },
        keepKeyIn: "key",
      },
    },
    found: /needs OpenBao 2\.6; the servers run 2\.4\.0/,
  },
  {
    check: "harden-credential",
    title: "a literal token in the seal's Helm values (F92)",
    plant: () => undefined,
    config: { stage: "harden", harden: { seal: { stanza: STANZA, values }, keepKeyIn: "key" } },
    found: /a credential at server\.extraEnvironmentVars\.BAO_TOKEN$/,
  },
  {
    check: "harden-rights",
    title: "a token that may not rotate the encryption key, while the key Secret has no root token (F27)",
    config: { stage: "harden", tokenFile, harden: { seal: { stanza: STANZA }, keepKeyIn: "key" } },
    plant: (fixture) => {
      fixture.patch(SECRET, { data: { "root-token": null } });
      fixture.servers["openbao-0"]!.capabilities = PERMISSIONS;
    },
    found: /^sys\/rotate needs update\+sudo$/,
  },
  {
    check: "harden-rights",
    title:
      "a token that could not generate a new root token on OpenBao 2.6 after the old one is revoked (I44)",
    config: { ...REVOKE, tokenFile },
    plant: ({ servers }) => {
      servers["openbao-0"]!.capabilities = PERMISSIONS;
      servers["openbao-0"]!.seal["version"] = "2.6.2";
    },
    found: /^sys\/generate-root-token\/\* needs /,
    // The image still names 2.4.0.
    beside: ["version-target"],
  },
  {
    check: "root-token-leases",
    title: "leases that may belong to the root token that is to be revoked (I44)",
    config: { ...REVOKE, tokenFile },
    plant: ({ servers }) => (servers["openbao-0"]!.leases = 2),
    found: /^leases in database\/ \(2\)$/,
  },
];
