import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DELIVERIES } from "../../components/config/deliveryConfig.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

const COMPONENTS = join(PROJECT_ROOT, "components");
const NAME = `"(?:${DELIVERIES.join("|")})"`;
const COMPARISON = new RegExp(
  [
    `[dD]elivery\\b[^\\n&|]*[=!]== ${NAME}`,
    `${NAME} [=!]== [\\w.?]*[dD]elivery\\b`,
    "switch \\([\\w.?]*[dD]elivery\\)",
    "[\\w}]\\[[\\w.?]*\\bdelivery\\]",
    "\\]\\.includes\\([\\w.?]*\\bdelivery\\)",
    "usesDelivery\\(",
  ].join("|"),
);
/** The files that declare that a step, a check or a reader exists for only one delivery. */
const DECLARATIONS = [
  "gate/checks/shared/withDelivery.ts",
  "gate/deliveries/argocd/argoChecks.ts",
  "gate/deliveries/argocd/readApplication.ts",
  "run/plan.ts",
];

describe("the folder of each delivery in components/release (docs/contributing.md)", () => {
  it("is imported only in release/ and gate/", () => {
    const folder = new RegExp(`from "[^"]*/release/(?:${DELIVERIES.join("|")})/`);
    const importing = readdirSync(COMPONENTS, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts") && !/^(release|gate)\//.test(file))
      .filter((file) => folder.test(readFileSync(join(COMPONENTS, file), "utf8")));
    assert.deepEqual(importing, []);
  });
});

describe("a comparison with the name of a delivery (docs/contributing.md)", () => {
  it("occurs only in release/ and config/, and where a check or a step declares its delivery", () => {
    const comparing = readdirSync(COMPONENTS, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts") && !/^(release|config)\//.test(file))
      .filter((file) => COMPARISON.test(readFileSync(join(COMPONENTS, file), "utf8")));
    assert.deepEqual(comparing.sort(), DECLARATIONS);
  });

  it("is recognised by this test's pattern as an operator, a switch, an index or a call of includes", () => {
    const forms = [
      'config.delivery !== "helm"',
      '"flux" === ctx.input.delivery',
      "switch (config.delivery) {",
      '{ flux: "Flux" }[config.delivery]',
      '["flux", "helm"].includes(delivery)',
    ];
    assert.deepEqual(
      forms.filter((form) => !COMPARISON.test(form)),
      [],
    );
  });
});
