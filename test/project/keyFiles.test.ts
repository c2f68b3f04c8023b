// Keeps the list of files in docs/threat-model.md true. It finds the files that can get the text of a key or token
// from their syntax trees, so that comments and messages do not count.
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path/posix";
import ts from "typescript";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

/** The functions that take or return the text of a key or token. */
const TEXT_FUNCTIONS = [
  "conceal",
  "reveal",
  "secretText",
  "secretTexts",
  "keysInText",
  "tokenInText",
  "asHex",
  "keyBytes",
  "combineShares",
  "bareValue",
  "withoutKeys",
  "initJson",
  "manifestOf",
  "encryptObject",
  "decryptObject",
];
/** The other exports of files that call `reveal` whose type would allow them to return a key. */
const RETURN_NO_KEY = [
  "shareNames",
  "resourceVersionOf",
  "initOutputIn",
  "storeDigest",
  "keyFingerprint",
  "lockData",
  "unlockData",
  "parseSecret",
  "problemsOfEncrypted",
  "recipientsOf",
  "encodePath",
  "encodeSegment",
  "record",
];
const KEY_ENDPOINT =
  /\/v1\/(sys\/(init|unseal|rekey|rotate\/|generate-root|decode-token)|auth\/token\/(create|lookup))/;
const SECRETS_PATH = /^Secret$|(?<!\/run)(^|\/)secrets(\/|$)/;
/** The modules whose exports take or return a release's record or manifest. */
const HELM_RECORD_MODULE =
  /\/(record\/(helmRecord|appliedByHelm|manifestObjects|manifestParts)|helm\/helmUpgrade)\.ts$/;
const KEY_PATHS = ["keyFile", "tokenFile", "keepKeyIn"];

/** The files that address Secrets, or open files and know the path of a key file, and why they get no key. */
const GET_NO_KEY: Readonly<Record<string, string>> = {
  "cli/init/initCommand.ts": "writes the paths into the stack's config",
  "cluster/paths.ts": "only builds paths",
  "gate/read/backup/readVelero.ts": "only compares the resource name with the filters of a Backup",
  "gate/deliveries/flux/helmReleaseView.ts": "only notes that spec.valuesFrom refers to a Secret",
  "jobs/nodeJob.ts": "writes a Job's own Secret, and only hands on the variables of the server's pod",
  "server/copyInPod.ts": "writes and deletes the Secret with the scripts of the init container",
  "openbao/inventory/inventoryStore.ts": "reads and writes the inventory's own Secrets",
  "openbao/keys/keySource.ts": "has the word for messages",
  "release/flux/followedSource.ts": "only notes that a Kustomization refers to a Secret",
  "run/sensitiveFiles.ts": "only hands the paths of the key files to Git's ignore rules",
  "openbao/config/literalCredentials.ts": "only recognises a Secret that is written into Helm values",
};

const read = (file: string) => readFileSync(join(PROJECT_ROOT, file), "utf8");
const page = read("docs/threat-model.md");
const filesIn = (folder: string) =>
  readdirSync(join(PROJECT_ROOT, folder), { recursive: true, encoding: "utf8" }).map((name) =>
    join(folder, name),
  );
const shortName = (file: string) => file.replace(/^components\//, "");

function sectionUnder(heading: string): string {
  const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
  assert.ok(section !== undefined, `docs/threat-model.md has no heading "${heading}"`);
  return section;
}

/** Returns the files in the first column of the table under a heading. */
function listedUnder(heading: string): string[] {
  const rows = sectionUnder(heading).matchAll(/^\| (`.+?) \|/gm);
  return [...rows].flatMap(([, cell]) => cell!.match(/[\w/]+\.\w+/g) ?? []);
}

function filesThatImport(name: string, module: string): string[] {
  const pattern = new RegExp(`import \\{[^}]*\\b${name}\\b[^}]*\\} from "[^"]*/${module}\\.ts"`);
  return filesIn("components")
    .filter((file) => file.endsWith(".ts") && pattern.test(read(file)))
    .map(shortName)
    .sort();
}

interface Source {
  readonly names: ReadonlySet<string>;
  /** The string literals and the fixed parts of templates, except for the resources of RBAC permissions. */
  readonly texts: readonly string[];
  /** The exported functions that have no declared return type, or one that could be a key's text. */
  readonly textExports: readonly string[];
}

function parseSource(text: string): Source {
  const tree = ts.createSourceFile("source.ts", text, ts.ScriptTarget.Latest, true);
  const names = new Set<string>();
  const texts: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) names.add(node.text);
    const isText = ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node);
    if (isText && !/^(kubePermissions\(|resource:)/.test(node.parent.getText())) texts.push(node.text);
    ts.forEachChild(node, visit);
  };
  visit(tree);
  const textExports = tree.statements
    .filter(ts.isFunctionDeclaration)
    .filter((one) => (ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Export) !== 0)
    .filter(({ type }) =>
      /\b(string|unknown|Buffer|SecretManifest|KubeObject)\b/.test(type?.getText() ?? "unknown"),
    )
    .map(({ name }) => name?.text ?? "default");
  return { names, texts, textExports };
}

function hasText({ names, texts }: Source): boolean {
  return TEXT_FUNCTIONS.some((name) => names.has(name)) || texts.some((text) => KEY_ENDPOINT.test(text));
}

function canReachKeys({ names, texts }: Source): boolean {
  const opensFiles = texts.some((text) => /^(node:)?fs\b|\/(textFile|privateFile)$/.test(text));
  return (
    names.has("secretsPath") ||
    texts.some((text) => SECRETS_PATH.test(text)) ||
    (opensFiles && KEY_PATHS.some((name) => names.has(name)))
  );
}

describe("the files that docs/threat-model.md lists as handling keys and tokens", () => {
  const withText = [
    ...listedUnder("Files that have the text of the unseal key"),
    ...listedUnder("Files that have only the text of a token"),
  ];
  const carriers = listedUnder("Files that carry them");
  const bystanders = listedUnder("Files that can receive the key Secret without using the key");
  const scripts = filesIn("components").filter((file) => file.endsWith(".sh"));
  const codeOf = (script: string) => read(script).replace(/^\s*#.*$/gm, "");
  let sources: (readonly [file: string, source: Source])[];
  const filesWhere = (test: (source: Source) => boolean) =>
    sources.flatMap(([file, source]) => (test(source) ? file : [])).sort();

  before(() => {
    sources = [...filesIn("components"), ...filesIn("package"), "index.ts", "config.ts", "program.cjs"]
      .filter((file) => /\.(ts|cjs|mjs)$/.test(file))
      .map((file) => [shortName(file), parseSource(read(file))]);
  });

  it("match exactly the source files that handle a key or token in plain text", () => {
    assert.deepEqual(filesWhere(hasText), [...withText, "openbao/openBaoClient.ts"].sort());
    assert.ok(carriers.includes("openbao/openBaoClient.ts"));
  });

  it("include each file that can read the key Secret or a key file", () => {
    assert.deepEqual(
      filesWhere((source) => canReachKeys(source) && !hasText(source)),
      [...bystanders, ...Object.keys(GET_NO_KEY)].sort(),
    );
  });

  it("pass revealed secrets to other files only through the known functions", () => {
    const exported = sources.flatMap(([, { names, textExports }]) =>
      names.has("reveal") ? textExports : [],
    );
    assert.deepEqual(
      exported.filter((name) => !TEXT_FUNCTIONS.includes(name)).sort(),
      RETURN_NO_KEY.toSorted(),
    );
  });

  it("include each file that imports the function which sends an unseal request", () => {
    const paragraph = /files ask for an unseal request:[^]*?\n\n/.exec(page)?.[0] ?? "";
    assert.deepEqual(filesThatImport("unseal", "openBaoStatus"), paragraph.match(/[\w/]+\.ts/g)?.sort());
  });

  it("include each file that gets Helm's release records from release/record/", () => {
    const listed = sectionUnder("Files that can get Helm's release records").match(/\w+\/[\w/]+\.ts/g) ?? [];
    const getsRecords = ({ texts }: Source) => texts.some((text) => HELM_RECORD_MODULE.test(text));
    assert.deepEqual(filesWhere(getsRecords), listed.toSorted());
  });

  it("include each script that starts a server or reads the encrypted root key", () => {
    const found = scripts.filter((script) => /\bbao server\b|barrier-unseal-keys/.test(codeOf(script)));
    assert.deepEqual(found.map(shortName).sort(), listedUnder("The Jobs' scripts").sort());
  });

  it("include no script that uses a key or token", () => {
    const usesKey =
      /\bbao (?!server\b|status\b|operator migrate\b|plugin init\b)[a-z]|(BAO|VAULT)_TOKEN|\/v1\//;
    assert.deepEqual(
      scripts.filter((script) => usesKey.test(codeOf(script))),
      [],
    );
  });

  it("exist, as does every other source file that the page names", () => {
    const listed = [...withText, ...carriers, ...bystanders].map((file) => basename(file));
    const missing = [...page.matchAll(/`([\w/]+\.(?:ts|sh))`/g)]
      .map(([, file]) => file!)
      .filter((file) => !listed.includes(file))
      .filter((file) => !["components", "."].some((folder) => existsSync(join(PROJECT_ROOT, folder, file))));
    assert.deepEqual(missing, []);
  });

  it("are found by a search that notices new code which reads a key, but ignores comments and RBAC permissions", () => {
    const isFound = (text: string) => hasText(parseSource(text)) || canReachKeys(parseSource(text));
    for (const text of [
      'import { reveal as show } from "./concealed";',
      'import * as keys from "./concealed"; keys.reveal(token);',
      'bao.request("PUT", "/v1/sys/init");',
      "kube.get(`/api/v1/namespaces/${namespace}/secrets/${name}`);",
      'import { readFileSync } from "node:fs"; readFileSync(config.keyFile);',
    ])
      assert.ok(isFound(text), text);
    assert.ok(!isFound('// reveal(token)\nkubePermissions("backup", "get", "secrets");'));
  });
});
