import assert from "node:assert/strict";
import { obstaclesOf, type ServerUse } from "../../../../components/steps/land/nextVersion";

const PLAIN: ServerUse = {
  image: "quay.io/openbao/openbao:2.6.2",
  config: "ui = true",
  sealType: "shamir",
  mounts: [],
  auditFormats: ["json"],
};
const ldap = (table: "auth" | "mounts", isBuiltIn = true) => ({ table, type: "ldap", isBuiltIn });

describe("what stands in the way of OpenBao 2.7 (hazard I12)", () => {
  for (const [title, use, words] of [
    ["a built-in seal", { config: 'seal "awskms" {}' }, /^the seal awskms .* plugin "kms" "awskms"/],
    ["a built-in seal in JSON", { config: '{"seal":{"pkcs11":{"lib":"x"}}}' }, /^the seal pkcs11 /],
    ["a built-in seal that a variable sets", { sealType: "gcpckms" }, /^the seal gcpckms /],
    ["the HSM image", { image: "mirror.example/openbao-hsm-ubi:2.5.5" }, /^the image mirror/],
    ["LDAP logins", { mounts: [ldap("auth"), ldap("auth")] }, /auth method ldap, mounted 2 times/],
    ["the LDAP engine", { mounts: [ldap("mounts")] }, /secrets engine ldap, mounted once/],
    ["an audit log in XML", { auditFormats: ["jsonx"] }, /jsonx/],
  ] as const)
    it(`is ${title}`, () => {
      const found = obstaclesOf({ ...PLAIN, ...use });
      assert.equal(found.length, 1);
      assert.match(found[0]!, words);
    });

  for (const [title, use] of [
    ["key shares", {}],
    ["a seal that stays built in", { config: 'seal "transit" {}', sealType: "transit" }],
    ["a seal from its plugin", { config: 'plugin "kms" "awskms" {}\nseal "awskms" {}', sealType: "awskms" }],
    [
      "a plugin under a name of its own",
      { config: 'plugin "kms" "aws" {}\nseal "aws" {}', sealType: "awskms" },
    ],
    ["LDAP from its plugin", { mounts: [ldap("auth", false)] }],
  ] as const)
    it(`is not ${title}`, () => assert.deepEqual(obstaclesOf({ ...PLAIN, ...use }), []));
});
