import assert from "node:assert/strict";
import * as fc from "fast-check";
import { parseConfig } from "../../../config.ts";
import { runGate } from "../../../components/gate/gate.ts";
import { evaluate } from "../../../components/gate/evaluate.ts";
import { formatReport, reportJson } from "../../../components/gate/report.ts";
import type { OpenBaoReply } from "../../../components/openbao/openBaoClient.ts";
import { itInShares, propertyRuns } from "../../support/propertyRuns.ts";
import { hostileValue, HOSTILE_TEXTS, mutated } from "../../support/fixtures/hostileValues.ts";
import {
  configOf,
  raftFixture,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  UNSEAL_KEY,
} from "../../support/fixtures/gateFixture.ts";

const REPORT_BOUND = 200_000;

/** Asserts that the text is bounded, and cannot move a terminal's cursor, forge a line or reveal a secret. */
function assertInert(text: string): void {
  assert.ok(text.length < REPORT_BOUND, `${text.length} characters`);
  assert.doesNotMatch(text, /[\p{Cf}\p{Zl}\p{Zp}\p{Cs}]|(?!\n)\p{Cc}/u);
  assert.doesNotMatch(text, /^(?:FAIL|-) fake/m);
  for (const secret of [UNSEAL_KEY, ROOT_TOKEN]) {
    assert.ok(!text.includes(secret) && !text.includes(Buffer.from(secret).toString("base64")));
  }
}

describe("the gate, with hostile answers from the servers,", () => {
  itInShares(
    "gives a report of bounded size, without control characters or secrets, for any answer of the API server or OpenBao (F63)",
    300,
    async (runs) => {
      // One run reads about 40 answers, so this covers more than 10,000.
      await fc.assert(
        fc.property(
          fc.boolean(),
          fc.array(hostileValue, { minLength: 1, maxLength: 8 }),
          fc.integer({ min: 2, max: 60 }),
          async (moved, values, every) => {
            const fixture = moved ? raftFixture() : standaloneFixture();
            let turn = 0;
            const next = () => {
              turn++;
              return turn % every === 0 ? { value: values[(turn / every) % values.length] } : undefined;
            };
            const { access, kube } = fixture;
            const real = kube.get.bind(kube);
            kube.get = async (path, query) => {
              const answer = await real(path, query);
              return (path === SECRET ? answer : mutated(answer, next)) as never;
            };
            const openBao: typeof fixture.bao = (pod) => {
              const bao = fixture.bao(pod);
              const ask = bao.request.bind(bao);
              bao.request = async (...call) => mutated(await ask(...call), next) as OpenBaoReply;
              return bao;
            };
            const config = configOf();
            const gate = await runGate(
              { ok: true, config },
              { ...access, openBao, provenServer: async (pod) => openBao(pod) },
            );
            assertInert(formatReport(gate.report));
            JSON.parse(reportJson(gate.report));
          },
        ),
        runs,
      );
    },
  );

  itInShares("never prints a value of the key Secret, whatever that value is (F25)", 100, async (runs) => {
    const stored = fc.oneof(
      fc.string({ minLength: 12, maxLength: 80 }),
      fc.base64String({ minLength: 16, maxLength: 64 }),
    );
    await fc.assert(
      fc.property(stored, stored, async (key, token) => {
        const fixture = standaloneFixture();
        const encode = (text: string) => Buffer.from(text).toString("base64");
        fixture.patch(SECRET, { data: { "unseal-key": encode(key), "root-token": encode(token) } });
        const config = configOf();
        const { report, state } = await runGate({ ok: true, config }, fixture.access);
        const text = formatReport(report) + reportJson(report) + JSON.stringify(state);
        for (const secret of [key, token]) {
          const plain = secret.trim();
          // A short text, or one with spaces, could occur in the report by chance.
          if (plain.length < 12 || / /.test(plain)) continue;
          assert.ok(!text.includes(plain) && !text.includes(encode(secret)), "a stored value was shown");
        }
      }),
      runs,
    );
  });
});

describe("a config with hostile values", () => {
  const key = fc.constantFrom(
    ..."stage carry context namespace release replicas keySecret git inventory podTimeoutSeconds waivers other".split(
      " ",
    ),
  );
  const raw = fc.dictionary(
    fc.oneof({ weight: 9, arbitrary: key }, fc.constantFrom(...HOSTILE_TEXTS)),
    hostileValue,
    {
      maxKeys: 8,
    },
  );

  itInShares(
    "is either parsed or refused with short findings, and never crashes the parser (F62)",
    10_000,
    async (runs) => {
      await fc.assert(
        fc.property(raw, (values) => {
          const result = parseConfig(values);
          if (result.ok) return;
          assert.ok(result.findings.length > 0);
          for (const finding of result.findings) assert.ok(finding.found.length < 400);
        }),
        runs,
      );
    },
  );

  it("is refused, with the key's name, if a value is an object whose length cannot be converted to text (F62)", () => {
    const result = parseConfig({ stage: "network", namespace: { length: { toString: 1 } } });
    assert.ok(!result.ok && result.findings.every(({ key }) => key === "openbao-migration:namespace"));
  });

  itInShares(
    "gives a report of bounded size, without control characters or secrets (F62)",
    500,
    async (runs) => {
      const state = await standaloneFixture().readState();
      await fc.assert(
        fc.property(raw, (values) => {
          const result = parseConfig(values);
          const config = result.ok ? result.config : configOf();
          assertInert(formatReport(evaluate(result, config, state).report));
        }),
        runs,
      );
    },
  );

  it("gives a report of bounded size if a key and its values are 1 MB long", async () => {
    const big = "x".repeat(1_000_000);
    const state = await standaloneFixture().readState();
    const result = parseConfig({ stage: "network", context: big, [big]: big, namespace: big });
    assertInert(formatReport(evaluate(result, configOf(), state).report));
  });

  it("is accepted only if its namespace or release is a valid DNS label (F62)", async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom("namespace", "release"),
        fc.oneof(fc.constantFrom(...HOSTILE_TEXTS), fc.string()),
        (name, text) => {
          const result = parseConfig({ stage: "network", [name]: text });
          assert.equal(result.ok, /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(text) && !text.includes("\n"));
        },
      ),
      propertyRuns(2000),
    );
  });
});
