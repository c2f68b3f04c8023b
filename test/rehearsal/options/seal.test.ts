import assert from "node:assert/strict";
import { parse } from "yaml";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { helmValuesText, type SourceVariant } from "../../../rehearsal/source/platformFiles.ts";
import { parseSeal, sealText, shareKeys } from "../../../rehearsal/options/seal.ts";
import { stackConfig } from "../../../rehearsal/scenarios/stackConfig.ts";

interface Server {
  readonly postStart?: readonly string[];
  readonly volumes: readonly { readonly name: string }[];
  readonly volumeMounts: readonly { readonly name: string }[];
  readonly extraSecretEnvironmentVars?: readonly object[];
  readonly standalone: { readonly config: string };
  readonly ha?: { readonly raft: { readonly config: string } };
}

function serverWith(seal: string, variant: SourceVariant = {}): Server {
  const text = helmValuesText({ seal: parseSeal(seal)!, ...variant });
  return (parse(text) as { server: Server }).server;
}

describe("the seal that --seal chooses for the rehearsal's source", () => {
  it("must be a supported type, with a valid number of shares and threshold", () => {
    const texts = ["shamir:1/1", "shamir:5/3", "people:20/2", "file:5/3", "static", "transit"];
    assert.deepEqual(
      texts.map((text) => sealText(parseSeal(text)!)),
      texts,
    );
    for (const text of ["", "awskms", "shamir", "shamir:5/1", "shamir:3/5", "people:21/3", "people:0/0"])
      assert.throws(
        () => parseOptions(["--seal", text]),
        /^Error: --seal ".*": expected static, transit, sha/,
      );
  });

  it("is unsealed by a postStart hook that submits the threshold of shares in turn, if the key Secret has the shares", () => {
    for (const hook of ["retry", "once"] as const) {
      const [, , text = ""] = serverWith("shamir:5/3", { hook }).postStart ?? [];
      const given = [...text.matchAll(/bao write \S+ sys\/unseal key=@(\S+)/g)].map(([, from]) => from);
      assert.match(text, /^ *key=\/openbao\/unseal\/unseal-key-1$/m);
      assert.deepEqual(given, ['"$key"', "/openbao/unseal/unseal-key-2", "/openbao/unseal/unseal-key-3"]);
    }
  });

  it("puts no hook and no unseal key into the pod with key holders, a key file, auto-unseal or --hook none", () => {
    const without = [
      serverWith("shamir:1/1", { hook: "none" }),
      ...["people:5/3", "file:5/3", "static"].map((one) => serverWith(one)),
    ];
    for (const { postStart, volumes, volumeMounts } of without) {
      assert.equal(postStart, undefined);
      assert.equal(JSON.stringify([volumes, volumeMounts]).includes("unseal"), false);
    }
  });

  it("appears in the server's config if it is an auto-unseal, on file storage and on Raft, but its key or token does not", () => {
    assert.match(serverWith("static").standalone.config, /seal "static" \{[^}]*current_key += "file:\/\/\//);
    const { ha, extraSecretEnvironmentVars: variables } = serverWith("transit", { storage: "raft" });
    assert.match(ha?.raft.config ?? "", /seal "transit" \{[^}]*address/);
    assert.doesNotMatch(ha?.raft.config ?? "", /token +=/);
    assert.equal(variables?.length, 1);
  });

  it("results in a stack config that the program accepts, for every type of seal", async () => {
    for (const seal of ["shamir:1/1", "shamir:5/3", "people:5/3", "file:5/3", "static", "transit"]) {
      const options = parseOptions(["--seal", seal]);
      const config = await stackConfig(options, "/run", "/run/platform", [], () => undefined);
      const read = parseConfig({ stage: "network", ...config });
      assert.equal("config" in read, true, JSON.stringify(read));
    }
    assert.deepEqual(shareKeys(parseSeal("shamir:2/2")!), ["unseal-key-1", "unseal-key-2"]);
  });

  it("is refused if the migration method does not support it, or if --hook is given and the hook would have no key", () => {
    for (const { name, startsEmpty } of Object.values(MIGRATION_METHODS).filter(
      (method) => method.startsEmpty,
    )) {
      assert.equal(startsEmpty, true);
      assert.throws(
        () => parseOptions(["--carry", name, "--seal", "transit"]),
        /--seal transit with --carry/,
      );
    }
    assert.throws(
      () => parseOptions(["--carry", "reseed", "--seal", "shamir:3/2"]),
      /creates a single unseal key/,
    );
    assert.throws(
      () => parseOptions(["--seal", "people:3/2", "--hook", "once"]),
      /--hook once with --seal people/,
    );
    assert.equal(parseOptions(["--carry", "none", "--seal", "static"]).hook, "none");
  });
});
