// The linter's rules that keep SECURITY.md true. The lists of files come from that page.
import { existsSync, readFileSync } from "node:fs";

const SECTIONS = readFileSync(new URL("SECURITY.md", import.meta.url), "utf8").split(/^#+ /m);

/** Returns the files and folders in the first column of the table under a heading. */
function listedUnder(heading) {
  const cells = SECTIONS.find((text) => text.startsWith(`${heading}\n`))?.match(/^\| `[^|]+/gm);
  if (!cells) throw new Error(`SECURITY.md has no table under the heading "${heading}".`);
  const paths = cells.flatMap((cell) => cell.match(/[\w/.]+/g));
  const missing = paths.find((path) => !existsSync(new URL(`components/${path}`, import.meta.url)));
  if (missing) throw new Error(`SECURITY.md lists ${missing}, which does not exist.`);
  return paths;
}

const CORE = listedUnder("The core");
const WRITERS = [...CORE, ...listedUnder("How the cluster is changed")];
const NOT_LISTED = "SECURITY.md does not allow this file to do that. Use the code that it lists.";

/** What can reach a pod or change the cluster, and the only files of components/ that may import it. */
const CAPABILITIES = [
  { from: "/concealed$", names: ["reveal"], files: CORE },
  { from: "/(keySecret|storedKeys)$", names: ["secretText", "secretTexts", "initJson"], files: CORE },
  { from: "/kubeClient$", names: ["removeIfExists"], files: WRITERS },
  { from: "/underLease$", names: ["evenIfResumed"], files: ["jobs/nodeJob.ts"] },
  { from: "/podControl$", files: listedUnder("Which code can stop a server") },
  {
    from: "/(nodeJob|copyInPod)$",
    names: ["runJob", "startJob", "addCopyContainer"],
    files: listedUnder("Which code can change a volume"),
  },
  { from: "/kubeClient$", names: ["kubeClient"], files: [] },
  {
    from: "/kubeTransport$",
    names: ["KubeTransport"],
    files: ["cluster/kubeClient.ts", "cluster/link/leaseProbe.ts"],
  },
  {
    from: "/uncheckedWriter$",
    files: ["access/", ...listedUnder("Writes without the Lease")],
  },
  { from: "/serverClients$", files: ["steps/runStep.ts", "gate/read/liveAccess.ts"] },
  {
    from: "/(podSocket|openBaoClient)$",
    names: ["podAgent", "streamAgent", "openBaoOver", "openBaoAt"],
    files: ["access/serverClients.ts"],
  },
  { from: "/podSocket$", names: ["openPodSocket"], files: ["steps/backup/backupFile.ts"] },
  { from: "/kubernetesLibrary$", names: ["PortForward"], files: ["cluster/podSocket.ts"] },
  { from: "/kubernetesLibrary$", names: ["Exec"], files: ["cluster/podCommand.ts"] },
  {
    from: "/podCommand$",
    names: ["runInContainer"],
    files: ["server/hangingHook.ts", "server/reviewerTokens.ts", "server/volumeStores.ts"],
  },
  { from: "/hangingHook$", names: ["endHangingHooks"], files: ["server/podControl.ts"] },
  {
    from: "^@kubernetes/client-node|/kubernetesExports$",
    files: ["cluster/kubernetesLibrary.ts", "cluster/kubernetesExports.ts"],
  },
  {
    from: "^(node:)?http[s2]?$",
    files: [
      "cluster/kubeTransport.ts",
      "cluster/kubernetesLibrary.ts",
      "cluster/link/apiAgent.ts",
      "cluster/podSocket.ts",
      "openbao/openBaoClient.ts",
    ],
  },
  { from: "/rehearsal/cluster/", files: [] },
];

const OUTSIDE_THE_CORE = {
  regex: "/(gate|cli|stages|release/(flux|helm|argocd|external))/",
  message: "The core must not import the gate, the command line or a single delivery (SECURITY.md).",
};

const YAML_WRITER = {
  name: "yaml",
  importNames: ["stringify"],
  message: "Use toYaml, which keeps strings such as off as text.",
};

export const WRITER_CAST = {
  selector: "TSAsExpression > TSTypeReference[typeName.name=/^(KubeClient|OpenBao|ProvenTarget)$/]",
  message: "Only components/access/ makes a value of this type.",
};

/** Finds the methods of KubeClient that write by their type, because strings have a method `replace`, too. */
const noWrite = {
  create(context) {
    const { program, getTypeAtLocation } = context.sourceCode.parserServices;
    const check = (node) => {
      const receiver = node.parent.object ?? node.parent.parent;
      if (program && getTypeAtLocation(receiver).getNonNullableType().getProperty("mergePatch"))
        context.report({ node, message: NOT_LISTED });
    };
    const method = "Identifier[name=/^(create|replace|mergePatch|remove)$/]";
    return { [`MemberExpression > ${method}.property, ObjectPattern > Property > ${method}.key`]: check };
  },
};

function rulesFor(path) {
  const isIn = (paths) => paths.some((one) => path.startsWith(one));
  const patterns = CAPABILITIES.filter(({ files }) => !isIn(files)).map(({ from, names }) => ({
    regex: from.replaceAll("$", String.raw`(\.[jt]s)?$`),
    ...(names && { importNames: names }),
    allowTypeImports: true,
    message: NOT_LISTED,
  }));
  return {
    "@typescript-eslint/no-restricted-imports": [
      "error",
      { paths: [YAML_WRITER], patterns: isIn(CORE) ? [...patterns, OUTSIDE_THE_CORE] : patterns },
    ],
    "security/no-restricted-write": isIn(WRITERS) ? "off" : "error",
  };
}

export const securityRules = [
  {
    files: ["components/**/*.ts", "index.ts", "config.ts"],
    plugins: { security: { rules: { "no-restricted-write": noWrite } } },
    rules: { "no-restricted-globals": ["error", "fetch"], ...rulesFor("") },
  },
  // A later entry overrides an earlier one, and sorting puts each folder before its files.
  ...[...new Set(CAPABILITIES.flatMap(({ files }) => files))].sort().map((path) => ({
    files: [`components/${path.replace(/\/$/, "/**/*.ts")}`],
    rules: rulesFor(path),
  })),
];
