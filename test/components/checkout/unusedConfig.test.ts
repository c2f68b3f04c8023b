import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { helmReleaseEdit } from "../../../components/checkout/helmReleaseEdit.ts";
import { valuesFileEdit } from "../../../components/checkout/overrideEdit.ts";
import { removeStandaloneConfig } from "../../../components/checkout/unusedConfig.ts";
import { standaloneConfig } from "../../../components/openbao/config/targetValues.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import { raftLayer } from "../../../components/release/values/raftLayer.ts";

const REST =
  'listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nseal "transit" {\n  token = "x"\n}\n';
const OLD = { server: { standalone: { config: `${REST}storage "file" {\n  path = "/openbao/data"\n}\n` } } };
const remove = (text: string): string => removeStandaloneConfig(text, "values.yaml", 0, []);

describe("the old value server.standalone.config in the commit of stage land", () => {
  const override = {
    values: raftLayer(`${REST}storage "raft" {}\n`),
    valuePaths: [[]],
    application: "bao",
    sourcePath: [],
  };
  const options = { file: "values.yaml", plainValues: true, release: "bao", namespace: "bao", replicas: 3 };

  for (const [delivery, edit] of [
    ["Argo CD", (text: string) => valuesFileEdit(text, "values.yaml", override)],
    ["Helm or Flux", (text: string) => helmReleaseEdit(text, options)],
  ] as const) {
    it(`is removed with ${delivery}, and a second run accepts the credential that has moved into the Raft config`, () => {
      const edited = edit(stringify(OLD));
      assert.equal(standaloneConfig(parse(edited)), undefined);
      assert.equal(edit(edited), edited);
    });

    it(`is kept with ${delivery} on a branch that release 1.0.0 has committed, which may be merged already`, () => {
      const committed = stringify(merged(OLD, parse(edit(stringify(OLD))) as Record<string, unknown>));
      assert.equal(edit(committed), committed);
    });
  }

  it("is removed without the comments around it", () => {
    const [above, below] = ["server:\n  standalone:\n    # above\n", "    # below\n    enabled: false\n"];
    assert.equal(remove(`${above}    config: |\n      ui = true\n${below}`), above + below);
  });

  it("is kept if an alias or a template uses it, or if other values are on the same line", () => {
    const start = "server:\n  standalone:\n    enabled: false\n    config:";
    for (const text of [
      `${start} &old x\ncopy: *old\n`,
      `${start} x\nsum: "{{ .Values.server.standalone.config | sha256sum }}"\n`,
      "server:\n  standalone: { enabled: false, config: x }\n",
    ])
      assert.equal(remove(text), text);
  });
});
