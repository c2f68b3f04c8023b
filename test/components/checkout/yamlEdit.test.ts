import assert from "node:assert/strict";
import { parse } from "yaml";
import { yamlEdit, type YamlEdit } from "../../../components/checkout/yamlEdit.ts";
import { plain, yamlFile } from "../../../components/checkout/yamlFile.ts";

const edit = (source: string, ...edits: YamlEdit[]): string => yamlEdit(source, "a.yaml", 0, edits);
const ENABLED = { path: ["server", "ha", "enabled"], value: true };
const CONFIG = { path: ["server", "ha", "raft", "config"], value: 'storage "raft" {}\n\nui = true\n' };

describe("yamlEdit", () => {
  it("indents new keys by the same width as the rest of the file", () => {
    const source = "global:\n    # one\n    tls: true\nserver:\n    ha:\n        replicas: 1\n";
    const config =
      '        raft:\n            config: |\n                storage "raft" {}\n\n                ui = true\n';
    assert.equal(edit(source, ENABLED, CONFIG), `${source}        enabled: true\n${config}`);
  });

  it("writes a multi-line string with an indented first line correctly, whatever the file's indentation", () => {
    const value = "\n  a\nb\n";
    for (const step of [2, 3, 4]) {
      const written = edit(`x:\n${" ".repeat(step)}y: 1\n`, { path: ["x", "z"], value });
      assert.deepEqual(parse(written), { x: { y: 1, z: value } });
    }
  });

  it("adds a key after the more deeply indented comments at the end of a map", () => {
    const source =
      "server:\n  ha:\n    config: |\n      a\n     # deep\n\n      # deeper\n  # ha's own\nui: 1\n";
    assert.equal(edit(source, ENABLED), source.replace("  # ha's own", "    enabled: true\n  # ha's own"));
  });

  it("adds a key after a trailing empty line if the block string keeps that line (|+), and otherwise before it", () => {
    const source = (header: string): string => `server:\n  ha:\n    config: ${header}\n      a\n\nui: 1\n`;
    assert.equal(edit(source("|+"), ENABLED), source("|+").replace("\n\nui", "\n\n    enabled: true\nui"));
    assert.equal(edit(source("|"), ENABLED), source("|").replace("\n\nui", "\n    enabled: true\n\nui"));
  });

  it("adds a simple value inside a map in braces, and converts the map to block style for a multi-line string", () => {
    const source = "server:\n  ha: {replicas: 1, x: {a: [1]}} # off\nui: 1\n";
    const word = edit(source, ENABLED);
    assert.equal(word, source.replace("}}", "}, enabled: true}"));
    assert.equal(
      edit(word, CONFIG),
      "server:\n  ha: # off\n    replicas: 1\n    x: { a: [ 1 ] }\n    enabled: true\n    raft:\n" +
        '      config: |\n        storage "raft" {}\n\n        ui = true\nui: 1\n',
    );
  });

  it("keeps anchors, aliases and comments when it converts a map in braces to block style", () => {
    const source = "x: &x [1]\nserver:\n  ha: &ha { # off\n    y: *x, # why\n    z: 1\n  }\n";
    const block = "x: &x [1]\nserver:\n  ha: &ha\n    # off\n    y: *x # why\n    z: 1\n";
    assert.equal(
      edit(source, { path: ["server", "ha", "c"], value: "a\nb\n" }),
      `${block}    c: |\n      a\n      b\n`,
    );
  });

  it("treats an empty list, a null and an explicit key (?) without a value as an empty map", () => {
    for (const empty of ["ha: []", "ha: null", "? ha\n  :"]) {
      const written = parse(edit(`server:\n  ${empty}\nui: 1\n`, ENABLED)) as unknown;
      assert.deepEqual(written, { server: { ha: { enabled: true } }, ui: 1 }, empty);
    }
  });

  it("writes into a file that has no values yet, and keeps its comments", () => {
    const written = "server:\n  ha:\n    enabled: true\n";
    for (const lead of ["", "# ours\n", "---\n"]) assert.equal(edit(lead, ENABLED), lead + written);
    assert.equal(edit("{}\n", ENABLED), written);
  });

  it('changes nothing if the value is already set through "yes" or a merge key, as Kubernetes reads them', () => {
    const source = "server:\n  ha:\n    enabled: yes\n";
    assert.equal(edit(source, ENABLED), source);
    const merged = "x: &x {enabled: true}\nserver:\n  ha: {<<: *x}\n";
    assert.equal(edit(merged, ENABLED), merged);
  });

  it("adds no final line break to a block string at the very end of a file, because Go's parser adds none", () => {
    const text = (source: string): unknown => (plain(yamlFile(source, "a").documents[0]!) as { a: string }).a;
    assert.equal(text("a: |\n  x"), "x");
    assert.equal(text("a: |+\n  x\n  "), "x\n");
    assert.equal(text("a: |\n  x\n# end"), "x\n");
    assert.equal(edit("a: |\n  x", { path: ["b"], value: 1 }), "a: |-\n  x\nb: 1\n");
    assert.equal(edit("a: >2\r\n    x", { path: ["b"], value: 1 }), "a: >2-\r\n    x\r\nb: 1\r\n");
  });

  const refused: Record<string, [source: string, message: RegExp]> = {
    "UTF-16, as PowerShell writes it": [
      Buffer.from("\uFEFFserver: 1\n", "utf16le").toString("utf8"),
      /^a\.yaml: the file is saved as UTF-16.* iconv -f UTF-16/,
    ],
    "a character that is not UTF-8": [
      Buffer.from("a: 1\n# caf\xe9\n", "latin1").toString("utf8"),
      /^a\.yaml:2: a character here is not UTF-8/,
    ],
    "a no-break space after a colon": [
      "server:\n  ha:\n    enabled:\u00A0false\n",
      /^a\.yaml:3: a no-break space follows the colon/,
    ],
    "a no-break space that breaks the YAML": [
      "a: 1\nserver:\u00A0\n  ha: 1\n",
      /^a\.yaml:2: a no-break space follows the colon/,
    ],
    "the CR line endings of old Macs": ["a: 1\rb: 2\r", /^a\.yaml:1: the file's lines end as on old Macs/],
    "the CR line endings of old Macs after a comment": [
      "# mine\ra: 1\rb: 2\r",
      /^a\.yaml:1: the file's lines end as on old Macs/,
    ],
    "a Markdown code fence": ["a: 1\n```yaml\nb: 2\n```\n", /^a\.yaml:2: this line is Markdown/],
    "a file in JSON": [
      '{"server": {"ui": 1}}\n',
      /^a\.yaml:1: the whole file is in braces, as JSON\. .*yq -P/,
    ],
    "a single value where a map is expected": [
      "x: 1\nserver: on\n",
      /^a\.yaml:2: server is not a map, so server\.ha\.enabled/,
    ],
    "a YAML tag that would change the value's type": [
      "server:\n  ha:\n    enabled: !!str no\n",
      /^a\.yaml:3: server\.ha\.enabled has a tag/,
    ],
  };
  for (const [title, [source, message]] of Object.entries(refused)) {
    it(`refuses ${title}, and names the cause`, () => {
      assert.throws(() => edit(source, ENABLED, CONFIG), { name: "LandRefusal", message });
    });
  }
});
