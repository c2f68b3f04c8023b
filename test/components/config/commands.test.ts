import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  commandLine,
  docsPath,
  helm,
  kubectl,
  own,
  removeConfig,
  rollback,
  setConfig,
} from "../../../components/config/commands.ts";

const PLACE = { stack: "prod", context: "eu", namespace: "vault", installed: true };

describe("a command that is printed for the user", () => {
  for (const [behaviour, command, line] of [
    [
      "has the context and the server's namespace if it runs kubectl",
      kubectl(["get", "jobs"]),
      "kubectl --context eu -n vault get jobs",
    ],
    [
      "has no namespace if it runs kubectl for a cluster-wide resource",
      kubectl(["get", "nodes"], "cluster"),
      "kubectl --context eu get nodes",
    ],
    [
      "has -A if it runs kubectl for all namespaces",
      kubectl(["get", "pods"], "all-namespaces"),
      "kubectl --context eu get pods -A",
    ],
    [
      "has the context and the given namespace if it runs Helm",
      helm(["history", "bao"], { namespace: "apps" }),
      "helm --kube-context eu -n apps history bao",
    ],
    [
      "has npx and the stack's name if it runs a stage",
      own("stage", "cutover"),
      "npx openbao-raft-migration stage prod cutover",
    ],
    [
      "has the stack's name after --like if it runs a rehearsal",
      own("rehearse"),
      "npx openbao-raft-migration rehearse --like prod",
    ],
    [
      "has the mode as a flag if it runs a rollback",
      rollback("one-node"),
      "npx openbao-raft-migration rollback prod --one-node",
    ],
    [
      "has the stack's name and the project's prefix if it sets a config key",
      setConfig({ replicas: "1" }),
      "pulumi config set --stack prod --plaintext openbao-migration:replicas 1",
    ],
    [
      "has --path if it sets a nested config key",
      setConfig({ "tls.serverName": "bao" }),
      "pulumi config set --stack prod --plaintext --path openbao-migration:tls.serverName bao",
    ],
    [
      "has --path and a quoted key if it removes an item of a config list",
      removeConfig("waivers[1]"),
      "pulumi config rm --stack prod --path 'openbao-migration:waivers[1]'",
    ],
  ] as const)
    it(`${behaviour}: ${line}`, () => assert.equal(commandLine(command, PLACE), line));

  it("uses npm run, and links to docs/, if the program runs from a checkout", () => {
    assert.equal(commandLine(own("status"), { ...PLACE, installed: false }), "npm run status -- prod");
    assert.deepEqual(
      [docsPath("seals.md", false), docsPath("seals.md", true)],
      ["docs/seals.md", "node_modules/openbao-raft-migration/docs/seals.md"],
    );
  });

  it("is quoted so that the shell passes each argument unchanged, whatever characters it contains", () => {
    const context = `it's $(a) "b" \`c\`; *`;
    const line = commandLine(kubectl(["get", "a b"], "cluster"), { ...PLACE, context });
    const echoed = execFileSync("sh", ["-c", `kubectl() { printf '%s\\n' "$@"; }; ${line}`], {
      encoding: "utf8",
    });
    assert.deepEqual(echoed.trimEnd().split("\n"), ["--context", context, "get", "a b"]);
  });
});
