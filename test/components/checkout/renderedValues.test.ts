import assert from "node:assert/strict";
import { parse } from "yaml";
import { fluxSubstitute } from "../../../components/checkout/fluxSubstitute.ts";
import { variablesIn, renderValues, variablesOf } from "../../../components/checkout/renderedValues.ts";
import {
  differenceLine,
  UNKNOWN,
  valueDifferences,
} from "../../../components/release/values/valueDifferences.ts";
import { raftConfig } from "../../../components/openbao/config/raftConfig.ts";
import { standaloneConfig } from "../../../components/openbao/config/targetValues.ts";
import { raftLayer } from "../../../components/release/values/raftLayer.ts";
import { HELM_RELEASE, HELM_RELEASE_RAFT, VARIABLES } from "../../support/fixtures/platformFiles.ts";
import { merged } from "../../../components/release/values/mergeValues.ts";
import { OWNED_VALUES } from "../../../components/chart/modes.ts";

const FILES = { helmRelease: "hr.yaml", release: "openbao", namespace: "openbao" };

describe("the emulation of Flux's variable substitution (fluxSubstitute)", () => {
  const cases: [behaviour: string, source: string, text: string][] = [
    ["prefers a variable's value to its default", "${a} ${a:=x} ${a:-x} ${a=x}", "1 1 1 1"],
    [
      "uses the default, or nothing, for an undefined variable",
      "${none} ${none:=x} ${none:-y} ${none=z} ${none:=}",
      " x y z ",
    ],
    ["uses the default for an empty variable", "${empty:=x}", "x"],
    ["substitutes neither an escaped placeholder nor a name without braces", "$${a} $a $$ $", "${a} $a $ $"],
    ["substitutes placeholders inside a default", "${none:=${a}-${none:=b c}}", "1-b c"],
    ["removes the line breaks from a variable's value", "${lines}", "xy"],
  ];
  for (const [behaviour, source, text] of cases) {
    it(`${behaviour}, so it turns ${JSON.stringify(source)} into ${JSON.stringify(text)}`, () => {
      assert.equal(fluxSubstitute(source, { a: "1", empty: "", lines: "x\ny" }).text, text);
    });
  }

  it("names the variables that have neither a value nor a default", () => {
    assert.deepEqual(fluxSubstitute("${a} ${b:=x} ${c} ${toString}", { c: "1" }).missing, ["a", "toString"]);
  });

  it("treats the result of a string function such as ${a^^} as unknown, and still substitutes the text after it", () => {
    for (const one of ["${a^^}", "${a/x/y}", "${a:1}", "${a##*-}", "${a%%${b}*}", "${a:?no a}"]) {
      assert.equal(fluxSubstitute(`<${one}> ${"${a}"}`, { a: "1" }).text, `<${UNKNOWN}> 1`, one);
    }
  });

  it("refuses a malformed placeholder that Flux also rejects, and names its line", () => {
    for (const bad of ["${a", "${}", "${a:=x", "${@}"]) {
      assert.throws(() => fluxSubstitute(`\n${bad}`, {}), /^LandRefusal: line 2 has "\$\{" without/, bad);
    }
  });
});

describe("renderValues", () => {
  const render = (source: string, variables: string): unknown =>
    renderValues(source, FILES, variablesOf(variables, "vars.yaml"));

  it("renders the landed files to the same Raft values that the migration has put on the live release", () => {
    const before = render(HELM_RELEASE, VARIABLES) as Record<string, unknown>;
    const names = { release: "openbao", namespace: "openbao", replicas: 3 };
    const layer = raftLayer(raftConfig(standaloneConfig(before)!, names));
    // The replica count comes from a second layer of values.
    const live = merged(merged(before, layer), { server: { ha: { replicas: 3 } } });
    const after = render(HELM_RELEASE_RAFT, VARIABLES.replace('"1"', '"3"'));
    assert.deepEqual(valueDifferences(after, live, OWNED_VALUES), []);
    assert.equal((live as { server: { dataStorage: { size: string } } }).server.dataStorage.size, "10Gi");
  });

  it('parses YAML numbers, dates and words such as "on" as Kubernetes does', () => {
    const source = HELM_RELEASE.replace(
      "csi:\n",
      "csi:\n      mode: 0640\n      octal: 0o17\n      hex: 0x1F\n      at: 12:30\n      day: 2026-01-02\n      on: yes\n",
    );
    const { csi } = render(source, VARIABLES) as { csi: unknown };
    assert.deepEqual(csi, {
      mode: 0o640,
      octal: 0o17,
      hex: 31,
      at: "12:30",
      day: "2026-01-02",
      true: true,
      enabled: "-",
    });
  });

  it("lets an undefined variable, which a Secret may define, match any live text, but compares the text around it (F69)", () => {
    const source = HELM_RELEASE.replace(
      "csi:\n",
      "csi:\n      url: https://${HOST}.${DOMAIN}/v1\n      size: ${SIZE}\n      lines: |\n        a ${DOMAIN}\n        b\n",
    );
    const rendered = (render(source, VARIABLES) as { csi: object }).csi;
    const live = { enabled: "-", url: "https://bao.example.com/v1", size: 3, lines: "a example.com\nb\n" };
    const differ = (changed: object) =>
      valueDifferences(rendered, { ...live, ...changed }).map(differenceLine);
    assert.deepEqual(differ({}), []);
    assert.deepEqual(differ({ url: "http://bao.example.com/v1" }), ["url (different)"]);
    assert.deepEqual(differ({ lines: "a x\nc\nb\n", size: [3] }), ["size (different)", "lines (different)"]);
  });

  it("does not compare a variable's default with the live value if a Secret may define it, except for the replica count (F69)", () => {
    const source = HELM_RELEASE.replace("csi:\n", "csi:\n      url: ${HOST:=a}.${DOMAIN:=b}\n");
    const files = { ...FILES, replicasVariable: "openbao_replicas" };
    const rendered = (secretVariables: boolean) => {
      const values = renderValues(source, { ...files, secretVariables }, {}) as {
        server: object;
        csi: object;
      };
      const live = { csi: { enabled: "-", url: "x.y" }, server: { ...values.server, replicas: 3 } };
      return valueDifferences(values, { ...values, ...live }).map(differenceLine);
    };
    assert.deepEqual(rendered(true), ["server.replicas (different)"]);
    assert.deepEqual(rendered(false), ["server.replicas (different)", "csi.url (different)"]);
  });

  it("leaves shell variables unchanged if the Kustomization substitutes no variables, as Flux does (F69)", () => {
    const script = "n=${HOSTNAME##*-}; echo $$ ${@}";
    const source = HELM_RELEASE.replace("csi:\n", () => `csi:\n      script: "${script}"\n`);
    const { csi } = renderValues(source, { ...FILES, substitutes: false }, {}) as { csi: object };
    assert.deepEqual(csi, { enabled: "-", script });
  });

  it("prefers the Kustomization's inline variables to those of the variables file, as Flux does", () => {
    const all = variablesIn(new Map([["variables.yaml", 'kind: ConfigMap\ndata: { a: "2", b: "2" }\n']]), {
      ...FILES,
      variables: "variables.yaml",
      moreVariables: { a: "1", b: "1" },
      ownVariables: { b: "3" },
    });
    assert.deepEqual(all, { a: "2", b: "3" });
  });

  it("substitutes no variables in an object whose annotation disables substitution", () => {
    const source = HELM_RELEASE.replace(
      "  labels:\n",
      "  annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}\n  labels:\n",
    );
    const { server } = render(source, VARIABLES) as { server: { replicas: string } };
    assert.equal(server.replicas, "${openbao_replicas:=1}");
  });
});

describe("valueDifferences", () => {
  it("reports the path and the kind of each difference, but never a value", () => {
    const rendered = parse("a: {b: 1, c: [1]}\nd: secret1\ne: 1\n") as unknown;
    const live = parse('a: {b: "1", c: [1]}\nd: secret2\nf: 1\n') as unknown;
    const lines = valueDifferences(rendered, live).map(differenceLine);
    assert.deepEqual(lines, ["a.b (different)", "d (different)", "e (extra)", "f (missing)"]);
  });

  it("can be limited to the fields that the migration sets", () => {
    const live = { server: { ha: { replicas: 3, other: 1 }, dataStorage: { storageClass: "hcloud" } } };
    const lines = valueDifferences({ server: { ha: { replicas: 1 } } }, live, OWNED_VALUES).map(
      differenceLine,
    );
    assert.deepEqual(lines, ["server.ha.replicas (different)"]);
    assert.deepEqual(valueDifferences({}, live, OWNED_VALUES).map(differenceLine), ["server (missing)"]);
  });
});
