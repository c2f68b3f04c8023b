import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { gunzipSync } from "node:zlib";
import { lastDone, readJournal } from "../../../components/cluster/journal";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient";
import { PROJECT_ROOT } from "../../../components/config/projectRoot";
import { VERBOSE } from "../../../components/gate/report";
import { filesWith, encodingsOf, textsWith } from "../../../rehearsal/claims/leaks/leakScan";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster";
import { chartDigest, readChartFolder } from "../../../rehearsal/like/likeChart";
import { OFFICIAL_CHARTS } from "../../../rehearsal/like/officialCharts";
import { SAME_CLUSTER } from "../../../rehearsal/like/likeness";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces";
import { listIfKnown } from "../../../rehearsal/objects/requests";
import type { RunReport } from "../../../rehearsal/report/runReport";
import { SOURCE_NAMESPACES } from "../../../rehearsal/source/install";
import { executablesOnPath } from "../../../rehearsal/tools/locate";
import { clientBinaries, ensureTools, pulumiEnv, toolPath } from "../../../rehearsal/tools/tools";
import { laptopUser, type User } from "../../support/laptopUser";
import {
  argoCdProduction,
  fluxProduction,
  helmProduction,
  removeProduction,
  type ProductionServer,
} from "../../support/productionServer";
import { LIGHT_LOAD } from "../../../rehearsal/load/clientLoad";
import { assertEveryClaimHolds } from "../../support/rehearsedRun";
import { tempFolder } from "../../support/tempFolder";

/** A folder with the official chart; without it production runs the stand-in. */
const CHART = process.env["OPENBAO_CHART"];
/** One that is no release, such as a checkout of its main branch, is named: a test pulls nothing. */
const CHART_FLAG =
  CHART === undefined || Object.values(OFFICIAL_CHARTS).includes(chartDigest(readChartFolder(CHART)))
    ? []
    : ["--chart", CHART];

const COLLECTIONS = [
  ...["secrets", "configmaps", "pods", "services", "events"].map((plural) => ["/api/v1", plural]),
  ["/apis/apps/v1", "statefulsets"],
  ["/apis/networking.k8s.io/v1", "ingresses"],
  ["/apis/helm.toolkit.fluxcd.io/v2", "helmreleases"],
];

/** Every such object of these namespaces as text, with Helm's records unpacked. */
async function objectsIn(kube: KubeClient, namespaces: readonly string[]) {
  const paths = namespaces.flatMap((name) =>
    COLLECTIONS.map(([group, plural]) => `${group}/namespaces/${name}/${plural}`),
  );
  const objects = (await Promise.all(paths.map((path) => listIfKnown(kube, path)))).flat();
  return objects.map((object) => {
    const { type, data } = object as { type?: string; data: { release: string } };
    const record = type === "helm.sh/release.v1" ? gunzipSync(Buffer.from(atob(data.release), "base64")) : "";
    return { where: object.metadata?.name ?? "", text: JSON.stringify(object) + record.toString() };
  });
}

/** Returns root, with a project that links to this checkout. */
function rootUser(): User {
  const project = tempFolder("project");
  mkdirSync(join(project, "node_modules"));
  symlinkSync(PROJECT_ROOT, join(project, "node_modules/openbao-raft-migration"));
  symlinkSync(join(PROJECT_ROOT, "node_modules/@pulumi"), join(project, "node_modules/@pulumi"));
  writeFileSync(join(project, "package.json"), "{}");
  return { program: PROJECT_ROOT, project, env: { ...process.env, ...pulumiEnv() } };
}

interface Case {
  readonly install: (kube: KubeClient, namespace: string) => Promise<ProductionServer>;
  /** Whether the user nobody types every command, with the installed package. */
  readonly onLaptop: boolean;
  /** @default the same as `onLaptop` */
  readonly needsMicromamba?: boolean;
  /** @default what `init` writes */
  readonly replicas?: number;
  /** The options of the rehearsal besides `--like`. */
  readonly options: readonly string[];
  /** What the rehearsal has to derive. */
  readonly derived: RegExp;
}

function opensProduction(
  title: string,
  { install, onLaptop, needsMicromamba = onLaptop, replicas, options, derived }: Case,
): void {
  describe(`rehearse --like prod, ${title}`, () => {
    const namespace = `like-${randomBytes(4).toString("hex")}`;
    let kube: KubeClient | undefined;
    let server: ProductionServer;
    let user: User;
    let runDir: string;

    const run = ({ project, env, uid, gid }: User, command: string, ...args: string[]) =>
      new Promise<{ code: number | null; output: string }>((resolve, reject) => {
        const child = spawn(command, args, {
          cwd: project,
          env,
          uid,
          gid,
          stdio: ["ignore", "pipe", "pipe"],
        });
        let output = "";
        for (const stream of [child.stdout, child.stderr])
          stream.setEncoding("utf8").on("data", (text: string) => {
            output += text;
            if (command === "node") process.stdout.write(text);
          });
        child.on("error", reject).on("close", (code) => resolve({ code, output }));
      });
    const cli = (who: User, ...words: string[]) =>
      run(who, "node", join(who.program, "package/cli.cjs"), ...words);
    const rehearse = (more: NodeJS.ProcessEnv) =>
      cli({ ...user, env: { ...user.env, ...more } }, "rehearse", "--like", "prod", ...options);
    const pulumi = (...words: string[]) =>
      run(user, "pulumi", ...words, "--stack", "prod", "--non-interactive", "--color", "never");
    const preview = async () => (await pulumi("preview")).output;

    before(async function () {
      if (needsMicromamba && executablesOnPath("micromamba").length === 0) return this.skip();
      await ensureTools(console.log, clientBinaries);
      await up(console.log, [{ version: OPENBAO_VERSION, ubi: true }]);
      process.env["KUBECONFIG"] = kubeconfigPath();
      process.env["PATH"] = [dirname(toolPath("helm")), process.env["PATH"]].join(delimiter);
      kube = kubeClient(loadKubeConfig());
      server = await install(kube, namespace);
      const own = tempFolder("own");
      writeFileSync(join(own, "token"), server.token, { mode: 0o600 });
      user = onLaptop ? laptopUser(kube.config) : rootUser();
      const backend = { PULUMI_BACKEND_URL: `file://${user.project}`, PULUMI_CONFIG_PASSPHRASE: "example" };
      user = { ...user, env: { ...user.env, ...backend, PULUMI_SKIP_UPDATE_CHECK: "true", [VERBOSE]: "1" } };
      // The plugin of @pulumi/command cannot be downloaded here, so the laptop uses the rehearsal's stand-in.
      user.env["PULUMI_HOME"] ??= `${user.env["HOME"]}/.cache/openbao-raft-migration/pulumi-home`;
      const token = onLaptop ? [] : ["--token-file", join(own, "token")];
      assert.equal((await cli(user, "init", "--namespace", namespace, ...token)).code, 0);
      if (replicas !== undefined)
        assert.equal((await pulumi("config", "set", "replicas", String(replicas))).code, 0);
    });
    after(async () => kube && (await removeProduction(kube, namespace)));

    it("is the one command that the gate and status print", async () => {
      assert.match(
        await preview(),
        /- rehearsal-evidence: there is no rehearsal\.prod\.evidence\.json[^]*rehearse (-- )?--like prod/,
      );
      const command = onLaptop ? "npx openbao-raft-migration rehearse" : "npm run rehearse --";
      assert.match(
        (await cli(user, "status", "prod")).output,
        new RegExp(`^ {2}${command} --like prod$`, "m"),
      );
    });

    it("refuses production's own cluster", async () => {
      const { code, output } = await rehearse({});
      assert.equal(code, 1);
      assert.match(output, /the rehearsal would run on the cluster of stack prod itself/);
    });

    it("passes with no file edited and no share typed, and lists what it has not rehearsed", async () => {
      const { code, output } = await rehearse({ [SAME_CLUSTER]: "1", [LIGHT_LOAD]: "1" });
      runDir = /run folder: (.*)/.exec(output)?.[1] ?? "";
      assert.equal(code, 0);
      assert.match(output, derived);
      const report = JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
      assertEveryClaimHolds(report);
      assert.ok(report.keys > 10 && report.keys < 100, `${report.keys} keys`);
      assert.match(readFileSync(join(runDir, "report.md"), "utf8"), /Not rehearsed[^]*DATABASE\\?_PASSWORD/);
    });

    it("has run every step of production, including both backups that init has configured", async () => {
      const journal = await readJournal(kube!, SOURCE_NAMESPACE);
      for (const step of ["backup-file", "snapshot-drill"] as const)
        assert.match(String(lastDone(journal, step)?.observed.sha256), /^[0-9a-f]{64}$/, step);
      const { like } = JSON.parse(readFileSync(join(runDir, "report.json"), "utf8")) as RunReport;
      assert.deepEqual(
        like?.notRehearsed.filter((line) => line.startsWith("step ")),
        ["step cleanup-file-data of stage cleanup: only --cleanup rehearses that optional step"],
      );
    });

    it("satisfies production's gate", async () => {
      const shown = await preview();
      assert.match(shown, /PASS +rehearsal-evidence +every +run \S+ of rehearsal\.prod\.evidence\.json/);
      assert.doesNotMatch(shown, /FAIL +server-config/);
      assert.doesNotMatch((await cli(user, "status", "prod")).output, /rehearse/);
    });

    it("has no credential of production in its cluster, its folder, its report or the project's files", async () => {
      const secrets = server.secrets.flatMap(encodingsOf);
      assert.notDeepEqual(
        textsWith(secrets, await objectsIn(kube!, [namespace])),
        [],
        "the search finds them in production",
      );
      assert.deepEqual(textsWith(secrets, await objectsIn(kube!, SOURCE_NAMESPACES)), []);
      const files = ["values.yaml", "evidence.json"].map((name) =>
        join(user.project, `rehearsal.prod.${name}`),
      );
      assert.deepEqual(filesWith(secrets, [runDir, ...files]), []);
    });
  });
}

opensProduction("of the plain Helm release bao with TLS, an audit volume and key shares with people", {
  install: (kube, namespace) => helmProduction(kube, namespace, CHART),
  onLaptop: false,
  options: CHART_FLAG,
  derived: /--delivery helm --release bao .*--tls --probe exec --seal people:5\/3/,
});

opensProduction("of one node with Flux and the UBI image, by --context, as a user who is not root", {
  install: fluxProduction,
  onLaptop: true,
  replicas: 1,
  options: ["--context", "rehearsal"],
  derived: /--delivery flux .*--replicas 1 --probe http --seal shamir:1\/1 --hook once/,
});

opensProduction("of a wrapper chart that the real Argo CD applies", {
  install: (kube, namespace) => argoCdProduction(kube, namespace, CHART),
  onLaptop: false,
  needsMicromamba: true,
  // Argo CD keeps no Helm record with the chart, so the rehearsal would otherwise pull it.
  options: ["--chart", CHART ?? join(PROJECT_ROOT, "rehearsal/standins/chart/openbao")],
  derived: /--delivery argocd [^]*the real Argo CD runs on this machine/,
});
