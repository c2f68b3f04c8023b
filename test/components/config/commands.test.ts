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
} from "../../../components/config/commands";

const PLACE = { stack: "prod", context: "eu", namespace: "vault", installed: true };

describe("a command that is printed for the user", () => {
  for (const [command, line] of [
    [kubectl(["get", "jobs"]), "kubectl --context eu -n vault get jobs"],
    [kubectl(["get", "nodes"], "cluster"), "kubectl --context eu get nodes"],
    [kubectl(["get", "pods"], "all-namespaces"), "kubectl --context eu get pods -A"],
    [helm(["history", "bao"], { namespace: "apps" }), "helm --kube-context eu -n apps history bao"],
    [own("stage", "cutover"), "npx openbao-raft-migration stage prod cutover"],
    [own("rehearse"), "npx openbao-raft-migration rehearse --like prod"],
    [rollback("one-node"), "npx openbao-raft-migration rollback prod --one-node"],
    [setConfig({ replicas: "1" }), "pulumi config set --stack prod --plaintext openbao-migration:replicas 1"],
    [
      setConfig({ "tls.serverName": "bao" }),
      "pulumi config set --stack prod --plaintext --path openbao-migration:tls.serverName bao",
    ],
    [removeConfig("waivers[1]"), "pulumi config rm --stack prod --path 'openbao-migration:waivers[1]'"],
  ] as const)
    it(`is printed as ${line}`, () => assert.equal(commandLine(command, PLACE), line));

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
