// docs/migrating.md, done as it is written: one shell at a terminal runs its `sh` blocks, and must show its `text` blocks.
// The official chart is taken from OPENBAO_CHART; without it, the stand-in.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { parse, stringify } from "yaml";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/cluster.ts";
import { pulumiEnv, toolPath } from "../../../rehearsal/tools/tools.ts";
import { tempFolder } from "../../support/tempFolder.ts";
import { atTerminal } from "../../support/newUser/atTerminal.ts";
import { newestTools } from "../../support/newUser/newestTools.ts";
import { runsIn } from "../../scopes.ts";
import { fileStorageChart } from "../../support/onCluster/fileStorageChart.ts";
import { backupTests, WRITE_BACKUP_CONTENT } from "./backups.ts";

const SERVER_VALUES = {
  image: { tag: "2.4.0", pullPolicy: "IfNotPresent" },
  dataStorage: { size: "1Gi" },
  authDelegator: { enabled: false },
  readinessProbe: { timeoutSeconds: 25 },
};
const SECRETS = 30;
const UNSEAL = /^ +(kubectl .* exec -it .* operator unseal.*)$/;

function blocksOf(page: string, kind: string): string[] {
  const text = readFileSync(join(PROJECT_ROOT, page), "utf8");
  return [...text.matchAll(new RegExp(`^\`\`\`${kind}\\n([^]*?)^\`\`\`$`, "gm"))].map(
    ([, block = ""]) => block,
  );
}

/**
 * Removes what differs from run to run: line breaks, measured seconds, counts, and a pod's random name. The estimate of
 * the outage is among the measured seconds, because it comes from the times of the trial on this machine.
 */
function steady(text: string): string {
  return text
    .replace(/\s+/g, " ")
    .replace(/trial-\w{5}\b/g, "trial")
    .replace(/\d+\.\d s|\d+(?= s on your node| checks| items| storage entries| entries| min)/g, "N")
    .trim();
}

export function manual(): void {
  const home = tempFolder("walk");
  const source = fileStorageChart(tempFolder("chart"));
  const chart = join(source.chart.charts, "openbao");
  let env: NodeJS.ProcessEnv;
  let keys: { unseal_keys_b64: string[]; root_token: string };
  let shown: string;
  let rounds = 0;

  const run = (words: string[], input = "") =>
    execFileSync(words[0]!, words.slice(1), {
      env,
      input,
      encoding: "utf8",
      stdio: "pipe",
      timeout: 300_000,
    });
  const kubectl = (...words: string[]) => run(["kubectl", "-n", "secrets", ...words]);
  const inPod = (script: string, input = "") =>
    run(["kubectl", "-n", "secrets", "exec", "-i", "bao-openbao-0", "--", "sh", "-ec", script], input);
  const asRoot = (script: string) =>
    inPod(`read -r BAO_TOKEN; export BAO_TOKEN; ${script}`, `${keys.root_token}\n`);

  async function eventually(work: () => unknown): Promise<void> {
    for (let left = 120; ; left--) {
      try {
        return void work();
      } catch (error) {
        if (left === 0) throw error;
        await delay(1000);
      }
    }
  }

  /** Installs the chart, and waits until the server answers. */
  async function install(...values: string[]): Promise<void> {
    const flags = [
      "--create-namespace",
      "-f",
      join(home, "values.yaml"),
      ...values.map((one) => `--set=${one}`),
    ];
    run(["helm", "install", "bao", chart, "-n", "secrets", ...flags]);
    await eventually(() => inPod("bao status || [ $? = 2 ]"));
  }

  async function unsealFirstServer(): Promise<void> {
    await eventually(() => inPod("bao status || [ $? = 2 ]"));
    for (const share of keys.unseal_keys_b64.slice(0, 3)) inPod("bao write sys/unseal key=-", share);
    await eventually(() => asRoot("bao secrets list"));
  }

  function removeSource(): void {
    for (const volume of kubectl("get", "pvc", "-o", "jsonpath={.items[*].spec.volumeName}").match(/\S+/g) ??
      [])
      kubectl("patch", "pv", volume, "-p", '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}');
    kubectl("delete", "namespace", "secrets", "--ignore-not-found");
  }

  before("a user's machine, and the release bao on the old storage", async () => {
    const kubeconfig = parse(readFileSync(kubeconfigPath(), "utf8")) as { contexts: object[] };
    const contexts = [{ ...kubeconfig.contexts[0], name: "shop" }];
    mkdirSync(join(home, ".kube"));
    writeFileSync(
      join(home, ".kube/config"),
      stringify({ ...kubeconfig, contexts, "current-context": "shop" }),
    );
    const values = { injector: { enabled: false }, server: { ...SERVER_VALUES, ...source.server } };
    writeFileSync(join(home, "values.yaml"), stringify(values));
    const tools = pulumiEnv();
    const npm = (key: string) => execFileSync("npm", ["config", "get", key], { encoding: "utf8" }).trim();
    const folders = (["helm", "kubectl"] as const).map((tool) => dirname(toolPath(tool)));
    // The page's reader can neither build a cluster nor use kind, although this test runs as root.
    const missing = join(home, "missing");
    mkdirSync(missing);
    for (const tool of ["go", "kind"]) symlinkSync("/bin/false", join(missing, tool));
    env = {
      ...tools,
      PATH: [missing, ...newestTools(), ...folders, tools["PATH"]].join(delimiter),
      HOME: home,
      // Pulumi's "local" is the account's home, whatever HOME says.
      PULUMI_BACKEND_URL: `file://${home}`,
      PULUMI_CREDENTIALS_PATH: join(home, ".pulumi"),
      npm_config_cache: npm("cache"),
      npm_config_userconfig: npm("userconfig"),
      npm_config_prefer_offline: "true",
      npm_config_audit: "false",
      npm_config_progress: "false",
    };
    removeSource();
    console.log(
      `The user has Node ${run(["node", "--version"]).trim()} and Helm ${run(["helm", "version", "--short"])}`,
    );
    await install();
    keys = JSON.parse(inPod("bao operator init -key-shares=5 -key-threshold=3 -format=json")) as typeof keys;
    await unsealFirstServer();
    asRoot(`bao secrets enable -path=shop kv; ${WRITE_BACKUP_CONTENT}`);
    asRoot(`for i in $(seq ${SECRETS}); do bao write shop/db$i word=plum; done`);
    // OpenBao would add this key at an unpredictable later start, and the migration would count it as an added item.
    asRoot("BAO_NAMESPACE=team bao write -force identity/oidc/key/default");
  });

  before("the page's commands", async () => {
    const lastDay = new Date(Date.now() + 7 * 86_400_000).toISOString().slice(0, 10);
    const commands = blocksOf("docs/migrating.md", "sh")
      .join("")
      .replace(/\b(CHECKOUT|CHART)\b/g, '"$$$1"')
      .replace("YYYY-MM-DD", lastDay);
    writeFileSync(join(home, "walk.sh"), `trap 'echo "EXIT $?: $BASH_COMMAND"' ERR\n${commands}`);
    const answers: readonly (readonly [RegExp, string])[] = [
      [/Token: $/, keys.root_token],
      [/\(or Enter\): $/, ""],
      [/type their shares\): $/, ""],
      [/\[y\/n\] $/i, "y"],
      [/Type yes: $/, "yes"],
    ];
    let keyHolders: Promise<unknown> = Promise.resolve();
    const walk = await atTerminal("bash walk.sh", {
      env: { ...env, CHART: chart, CHECKOUT: PROJECT_ROOT },
      cwd: home,
      answer: (line) => answers.find(([question]) => question.test(line))?.[1],
      onScreen(lines) {
        for (const command of lines.flatMap((line) => UNSEAL.exec(line)?.[1] ?? []).slice(rounds)) {
          rounds++;
          for (const share of keys.unseal_keys_b64.slice(2)) {
            const answer = (asked: string) => (asked.includes("will be hidden") ? share : undefined);
            keyHolders = keyHolders.then(() => atTerminal(command, { env, cwd: home, answer }));
          }
        }
      },
    });
    shown = walk.text;
    await keyHolders;
    if (process.env["WALK_LOG"]) writeFileSync(process.env["WALK_LOG"], shown);
  });

  after(removeSource);

  it("has no command that fails", () => assert.equal(shown.match(/^EXIT .*/gm), null, shown));

  it("shows the output of the page, in its order", () => {
    const all = steady(shown);
    let from = 0;
    for (const part of blocksOf("docs/migrating.md", "text").join("...").split("...").map(steady)) {
      const at = all.indexOf(part, from);
      assert.ok(at >= 0, `not shown: ${part}\nbut: ${all.slice(from, from + 2000)}`);
      from = at + part.length;
    }
  });

  it("shows the question that README shows", () => {
    const question = steady(blocksOf("README.md", "text").at(-1)!);
    const all = steady(shown);
    const at = all.indexOf("Outage about");
    assert.equal(all.slice(at, at + question.length), question);
  });

  it("leaves a StatefulSet that counts the first pod as updated, although it has not restarted", () => {
    assert.equal(kubectl("get", "statefulsets", "-o", "jsonpath={.items[0].status.updatedReplicas}"), "3");
  });

  it("asks the key holders six times, and shows no key share and no token", () => {
    assert.equal(rounds, 6);
    assert.ok([...keys.unseal_keys_b64, keys.root_token].every((secret) => !shown.includes(secret)));
  });

  if (runsIn("--all"))
    it("unseals a restarted pod, and replaces outdated pods, from a key file and without the passphrase", () => {
      const project = join(home, "openbao-move");
      const inProject = (program: string, ...args: string[]) =>
        execFileSync(program, args, { env, cwd: project, encoding: "utf8", stdio: "pipe", timeout: 600_000 });
      writeFileSync(join(project, "keys.json"), JSON.stringify(keys), { mode: 0o600 });
      const file = join(project, "Pulumi.prod.yaml");
      const stack = parse(readFileSync(file, "utf8")) as { config: object };
      Object.assign(stack.config, {
        "openbao-migration:unseal": "secret",
        "openbao-migration:keyFile": "keys.json",
      });
      writeFileSync(file, stringify(stack));
      rmSync(join(project, ".pulumi-passphrases"), { recursive: true, force: true });

      kubectl("delete", "pod", "bao-openbao-2");
      assert.match(inProject("npx", "openbao-raft-migration", "unseal", "prod"), /bao-openbao-2 is unsealed/);

      const template = { metadata: { labels: { rolled: "yes" } } };
      kubectl("patch", "statefulset", "bao-openbao", "-p", JSON.stringify({ spec: { template } }));
      inProject("npx", "openbao-raft-migration", "restart", "prod", "--yes");
      assert.equal(kubectl("get", "pods", "-l", "rolled=yes", "-o", "name").match(/^pod/gm)?.length, 3);
    });

  it("ends with three voters and every secret", () => {
    assert.equal(asRoot("bao operator raft list-peers").match(/ true$/gm)?.length, 3);
    const words = asRoot(`for i in $(seq ${SECRETS}); do bao read -field=word shop/db$i; done`);
    assert.equal(words, "plum".repeat(SECRETS));
  });

  if (runsIn("--all"))
    backupTests(() => ({
      env,
      project: join(home, "openbao-move"),
      shown,
      install,
      unsealFirstServer,
      asRoot,
    }));
}
