// The chart sets BAO_ADDR in the server's pod, but no CA, and few certificates are valid for that loopback address. So
// every command that runs `bao` in the pod has to say how it treats the certificate.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

function filesIn(folder: string, ending: RegExp): string[] {
  return readdirSync(join(PROJECT_ROOT, folder), { recursive: true, encoding: "utf8" })
    .filter((file) => ending.test(file))
    .map((file) => join(folder, file));
}

function problemsIn(files: readonly string[], find: (text: string) => string[]): string[] {
  return files.flatMap((file) =>
    find(readFileSync(join(PROJECT_ROOT, file), "utf8")).map((problem) => `${file}: ${problem}`),
  );
}

/** Examines a page's `sh` blocks and inline code. Other blocks show output or config. */
function problemsOfPage(page: string): string[] {
  const scripts = [...page.matchAll(/^ *```(\w*)\n([^]*?)^ *```$|`([^`]+)`/gm)].flatMap(
    ([, language, block = "", inline]) => inline ?? (language === "sh" ? block : []),
  );
  return scripts.flatMap((script) => {
    const calls = script.match(/(?<![\w-])bao [a-z].*/g) ?? [];
    const isInPod = /\bkubectl\b.* exec /.test(script);
    const skipsAll = /\b(?:export|env) .*\bBAO_SKIP_VERIFY=true/.exec(script)?.index ?? Infinity;
    const unverifiable = calls.filter(
      (call) => isInPod && script.indexOf(call) < skipsAll && !call.includes("-tls-skip-verify"),
    );
    const unaddressed = calls.filter((call) => !isInPod && call.startsWith("bao operator unseal"));
    const loops = script.match(/\b(?:while|until)\b[^]*?\bdone\b/g) ?? [];
    return [
      ...unverifiable.map((call) => `fails with a private CA: ${call}`),
      ...unaddressed.map((call) => `names no pod: ${call}`),
      ...loops.filter(isEndless).map((loop) => `has no limit: ${loop}`),
    ];
  });
}

/** A loop that reads ends with its input. Any other has to count its rounds, itself or in the function `pause`. */
function isEndless(loop: string): boolean {
  return !/\bread -|\bdo pause |\$\(\(.*\)\)/.test(loop);
}

/** Finds the argument lists that start `bao` without `tlsOptions`, and the unseal commands that name no pod. */
function problemsOfSource(source: string): string[] {
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const isList = ts.isArrayLiteralExpression(node);
    const words = isList ? node.elements.filter(ts.isStringLiteral).map(({ text }) => text) : [];
    const startsBao = words.some(
      (word) => word === "bao" || (words.includes("exec") && /\bbao \w/.test(word)),
    );
    if (startsBao && !node.getText().includes("tlsOptions(")) found.push(node.getText());
    if (ts.isCallExpression(node) && /^bao(?:Command)?\("operator", "unseal"/.test(node.getText()))
      found.push(node.getText());
    node.forEachChild(visit);
  };
  if (/\bbao/.test(source)) visit(ts.createSourceFile("source.ts", source, ts.ScriptTarget.Latest, true));
  return found;
}

describe("the commands that run bao in a server's pod", () => {
  it("work with a private CA, and never wait without a limit, wherever the manual prints them", () => {
    assert.deepEqual(problemsIn(["README.md", ...filesIn("docs", /\.md$/)], problemsOfPage), []);
  });

  it("get their TLS options from the config, wherever the program's messages print them", () => {
    assert.deepEqual(problemsIn(filesIn("components", /\.ts$/), problemsOfSource), []);
  });

  for (const [script, problem] of [
    ['kubectl -n "$NS" exec -it "$POD" -- bao operator unseal', /private CA/],
    ["kubectl exec a -- sh -c 'bao status; export BAO_SKIP_VERIFY=true'", /private CA/],
    ["bao operator unseal -migrate", /names no pod/],
    ["until bao token lookup; do sleep 1; done", /no limit/],
  ] as const)
    it(`are checked by a test that rejects this script in the manual: ${script}`, () => {
      for (const page of [`Run \`${script}\`.`, `\`\`\`sh\n${script}\n\`\`\``])
        assert.match(problemsOfPage(page).join(), problem);
    });

  for (const source of [
    'kubectl(["exec", pod, "--", "bao", "status"])',
    'kubectl(["exec", pod, "--", "sh", "-c", "bao status"])',
    'baoCommand("operator", "unseal")',
  ])
    it(`are checked by a test that rejects this code in a message: ${source}`, () =>
      assert.equal(problemsOfSource(source).length, 1));
});
