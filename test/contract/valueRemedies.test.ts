// Renders the chart before and after each remedy that changes Helm values. OPENBAO_CHART adds the official chart.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { at } from "../../components/cluster/fields.ts";
import { keepRest } from "../../components/chart/values.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { partsOf, type RemedyPart } from "../../components/config/remedy.ts";
import { merged } from "../../components/release/values/mergeValues.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { configOf, NS, standaloneFixture, STATEFUL_SET } from "../support/fixtures/gateFixture.ts";
import { CHANGES, nested, USERS, type Values } from "./valueRemedies/changes.ts";
import { PRINTED, type PrintedRemedy } from "./valueRemedies/printed.ts";
import { differences, render, type Rendering } from "./valueRemedies/rendering.ts";

const CHARTS = {
  "the stand-in chart": join(PROJECT_ROOT, "rehearsal/standins/chart/openbao"),
  ...(process.env["OPENBAO_CHART"] && { "the official chart": process.env["OPENBAO_CHART"] }),
};

function assertOnly(affects: RegExp | undefined, found: readonly string[]): void {
  assert.deepEqual(
    found.filter((one) => affects?.test(one) !== true),
    [],
  );
  assert.ok(affects === undefined || found.length > 0, "the remedy has changed nothing");
}

/**
 * Follows the advice of `keepRest`, and returns the value `name` with its present content, followed by
 * `added`.
 */
function withRest(present: Values, name: string, added: unknown): Values {
  const own = at(present, ...name.split("."));
  if (typeof own === "string")
    return nested({ [name]: own + (typeof added === "string" ? added : stringify(added)) });
  return nested({ [name]: Array.isArray(own) ? own.concat(added) : added });
}

/** Returns the remedy for a cluster that has the rendered StatefulSet and Service. */
async function remedyFor(
  { remedy }: PrintedRemedy,
  objects: Rendering,
  config = configOf(),
): Promise<readonly RemedyPart[]> {
  const fixture = standaloneFixture();
  const set = objects["StatefulSet/openbao"]!;
  fixture.kube.put(STATEFUL_SET, set).put(`${NS}/services/openbao`, objects["Service/openbao"]!);
  return partsOf(remedy(config, await fixture.readState(), set));
}

/** Returns the values whose present content a remedy tells the user to keep. */
function namesToKeep(parts: readonly RemedyPart[]): string[] {
  return parts.flatMap((part) => {
    const names = typeof part === "string" ? (part.match(/server(?:\.\w+)+/g) ?? []) : [];
    return part === keepRest(...names) ? names : [];
  });
}

function snippetIn(parts: readonly RemedyPart[]): string {
  return parts
    .flatMap((part) => (typeof part !== "string" && "snippet" in part ? part.snippet : []))
    .join("\n");
}

for (const [title, chart] of Object.entries(CHARTS))
  describe(`the advice to change Helm values, rendered with ${title}:`, () => {
    let defaults: Values;
    before(() => {
      defaults = parse(
        execFileSync(toolPath("helm"), ["show", "values", chart], { encoding: "utf8" }),
      ) as Values;
    });

    for (const printed of PRINTED) {
      const given = nested(printed.given ?? {});
      for (const [user, own] of Object.entries({ ...USERS, OpenShift: { global: { openshift: true } } }))
        it(`the remedy for ${printed.title} changes only the intended fields, for a user with ${user}`, async () => {
          const values = merged(own, given);
          const before = render(chart, values);
          const parts = await remedyFor(printed, before);
          const snippet = snippetIn(parts);
          assert.match(snippet, /^server:/);
          const kept = namesToKeep(parts).map((name) =>
            withRest(values, name, at(parse(snippet), ...name.split("."))),
          );
          assertOnly(printed.affects, differences(before, render(chart, values, snippet, ...kept)));
        });

      it(`the remedy for ${printed.title} nests its values under the dependency's name if the chart is a dependency`, async () => {
        const before = render(chart, given);
        const wrapped = await remedyFor(printed, before, configOf({ helmRelease: { dependency: "bao" } }));
        assert.deepEqual(parse(snippetIn(wrapped)), {
          bao: parse(snippetIn(await remedyFor(printed, before))) as Values,
        });
      });
    }

    for (const [name, { to, affects, given = {}, replaces = false }] of Object.entries(CHANGES)) {
      const users = [USERS["the chart's defaults"]!, USERS["own texts"]!].map((own) =>
        merged(own, nested(given)),
      );
      const effect = (values: Values, change: Values): string[] =>
        differences(render(chart, values), render(chart, values, change));

      if (replaces)
        it(`setting ${name} by itself drops other content, so the advice must say to keep that`, () =>
          assert.ok(
            users.some((values) => effect(values, nested({ [name]: to })).some((one) => one.startsWith("-"))),
          ));

      // The remedies print the whole security context, which the tests above render.
      if (!name.includes("securityContext"))
        it(`setting ${name} changes only the intended fields${replaces ? " if its present content is kept" : ""}`, () => {
          for (const values of users)
            assertOnly(
              affects,
              effect(
                values,
                replaces ? withRest(merged(defaults, values), name, to) : nested({ [name]: to }),
              ),
            );
        });
    }
  });
