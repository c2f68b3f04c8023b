import assert from "node:assert/strict";
import { checks } from "../../../../../components/gate/checks/checks.ts";
import { evaluate } from "../../../../../components/gate/evaluate.ts";
import { blocks } from "../../../../../components/gate/report.ts";
import { readAccess } from "../../../../../components/gate/read/cluster/readAccess.ts";
import { PERMISSIONS } from "../../../../../components/gate/permissions/permissions.ts";
import { configOf, standaloneFixture, RELEASE } from "../../../../support/fixtures/gateFixture.ts";

interface Review {
  readonly spec: { readonly resourceAttributes: Readonly<Record<string, string | undefined>> };
}

function nameOf({ spec: { resourceAttributes: asked } }: Review): string {
  const { verb, resource, subresource, group } = asked;
  return `${verb} ${resource}${subresource ? `/${subresource}` : ""}${group ? `.${group}` : ""}`;
}

describe("the check rights (F59)", () => {
  it("fails if any single required permission is missing, and names that permission", async () => {
    const config = configOf({ stage: "land", alerts: { enabled: true } });
    const fixture = standaloneFixture();
    const state = await fixture.readState(config);
    let lacks = "";
    fixture.kube.answer("create", /selfsubjectaccessreviews$/, (_path, _query, body) => ({
      status: { allowed: nameOf(body as Review) !== lacks },
    }));
    const permissions = checks.filter(({ id }) => id === "rights");
    const judge = async () => {
      const value = await readAccess(fixture.kube, config, fixture.kube.peek(RELEASE));
      const seen = { ...state, access: { known: true as const, value } };
      return { asked: value.asked, report: evaluate({ ok: true, config }, config, seen, permissions).report };
    };
    const { asked, report } = await judge();
    assert.equal(blocks(report), false);
    for (lacks of new Set(asked)) {
      const [row] = (await judge()).report.rows;
      assert.equal(row?.outcome, "FAIL", lacks);
      assert.ok(row.judgement.found.startsWith(`${lacks} in `), `${lacks}: ${row.judgement.found}`);
    }
    assert.ok(asked.length > PERMISSIONS.length, `${asked.length} rights`);
  });
});
