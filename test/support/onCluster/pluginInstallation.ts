// A plain Helm release with a mount of an external secrets plugin, in a namespace of its own on the throw-away cluster.
import { createHash, randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { at, textAt } from "../../../components/cluster/fields.ts";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { runHelm } from "../../../components/release/helm/runHelm.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";
import {
  firstPod,
  OPENBAO_VERSION,
  openBaoImage,
  PLATFORM_NAMES,
  podsOf,
} from "../../../rehearsal/objects/names.ts";
import { baoSession, type BaoSession } from "../../../rehearsal/source/baoSession.ts";
import { runScript, type Shell } from "../../../rehearsal/source/podShell.ts";
import { isReady, type Pod } from "../../../rehearsal/source/sourceServer.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { BESIDE_THE_REHEARSAL, fillWithKeySecret, removeProduction } from "./productionServer.ts";

export const PLUGIN = "notes-plugin";
export const MOUNT = "team-notes";
export const NOTE = { text: "written on the old storage" };

const RELEASE = PLATFORM_NAMES.helm;
const POD = firstPod(PLATFORM_NAMES);
const FOLDER = "/openbao/plugins";
const FILE = `${FOLDER}/${PLUGIN}`;
const PLUGINS_MOUNT = { name: "plugins", mountPath: FOLDER };
const FOLLOWERS = podsOf(PLATFORM_NAMES, 3).slice(1);
const WEB_SERVER = "downloads";
const PUBLISHED = `/tmp/${PLUGIN}`;
/** Like many an init container, this one ignores a failed download. */
const DOWNLOAD = 'wget -O "$1.new" "$2" && chmod 755 "$1.new" && mv "$1.new" "$1"; exit 0';
const WAIT_SECONDS = 300;
const CONFIG = `plugin_directory = "${FOLDER}"
listener "tcp" {
  address     = "0.0.0.0:8200"
  tls_disable = 1
}
storage "file" {
  path = "/openbao/data"
}
`;

export class PluginInstallation {
  readonly namespace = `plugin-${randomBytes(2).toString("hex")}`;
  private token = "";
  private readonly kube: KubeClient;
  private readonly charts: string;

  /** @param charts a folder with one subfolder per chart */
  constructor(kube: KubeClient, charts: string) {
    this.kube = kube;
    this.charts = charts;
  }

  /** Installs a server whose plugin directory is an emptyDir, copies the plugin into its pod, and writes a note. */
  async install(): Promise<void> {
    const { kube, namespace } = this;
    const metadata = { name: namespace, labels: { [REHEARSAL_LABEL]: "true" } };
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata });
    await this.applyChart();
    [, this.token = ""] = (await fillWithKeySecret(kube, namespace, randomBytes(12).toString("hex"))).secrets;
    await this.copyPlugin(POD, FILE);
    const sha256 = createHash("sha256")
      .update(readFileSync(toolPath(PLUGIN)))
      .digest("hex");
    await this.asRoot(async (root) => {
      await root.call("PUT", `sys/plugins/catalog/secret/${PLUGIN}`, { command: PLUGIN, sha256 });
      await root.call("POST", `sys/mounts/${MOUNT}`, { type: PLUGIN });
      await root.call("PUT", `${MOUNT}/note-1`, NOTE);
    });
  }

  /** Puts the plugin on a web server, and adds an init container that downloads it. The server is not restarted. */
  async addInitContainer(): Promise<void> {
    const pods = podsPath(this.namespace);
    const command = ["httpd", "-f", "-p", "8080", "-h", "/tmp"];
    const spec = {
      containers: [{ name: "openbao", image: openBaoImage(), command }],
      terminationGracePeriodSeconds: 0,
    };
    await this.kube.create<KubeObject>(pods, { metadata: { name: WEB_SERVER }, spec } as KubeObject);
    await this.kube.waitFor<Pod>(pods, WEB_SERVER, isReady, {
      what: "the web server",
      timeoutSeconds: WAIT_SECONDS,
    });
    await this.copyPlugin(WEB_SERVER, PUBLISHED);
    const address = textAt(await this.kube.get(`${pods}/${WEB_SERVER}`), "status", "podIP");
    await this.applyChart([
      {
        name: "download-plugin",
        image: openBaoImage(),
        command: ["sh", "-c", DOWNLOAD, "sh", FILE, `http://${address}:8080/${PLUGIN}`],
        volumeMounts: [PLUGINS_MOUNT],
      },
    ]);
  }

  /** Deletes the plugin from both followers, and from the web server, so that a restart does not bring it back. */
  async withdrawPlugin(): Promise<void> {
    await runScript(this.shellIn(WEB_SERVER), 'rm "$1"', [PUBLISHED]);
    for (const pod of FOLLOWERS) await runScript(this.shellIn(pod), 'rm "$1"', [FILE]);
  }

  /** Undoes `withdrawPlugin`, and reloads the mount in case one of those servers leads. */
  async restorePlugin(): Promise<void> {
    await this.copyPlugin(WEB_SERVER, PUBLISHED);
    for (const pod of FOLLOWERS) await this.copyPlugin(pod, FILE);
    await this.asRoot((root) => root.call("PUT", "sys/plugins/reload/backend", { mounts: [`${MOUNT}/`] }));
  }

  async firstPodUid(): Promise<string | undefined> {
    return (await this.kube.get(`${podsPath(this.namespace)}/${POD}`)).metadata?.uid;
  }

  /** Returns the storage type, the number of the leader's pod, and what the mount returns. */
  readNote(): Promise<{ storage: unknown; leader: number; note: unknown }> {
    return this.asRoot(async (root) => {
      const storage = at((await root.reply("GET", "sys/seal-status")).body, "storage_type");
      const address = textAt((await root.reply("GET", "sys/leader")).body, "leader_cluster_address");
      const leader = Number(/openbao-(\d)\./.exec(address ?? "")?.[1] ?? 0);
      return { storage, leader, note: await root.call("GET", `${MOUNT}/note-1`) };
    });
  }

  remove(): Promise<void> {
    return removeProduction(this.kube, this.namespace);
  }

  private shellIn(pod: string): Shell {
    const where = ["--namespace", this.namespace, "--container", "openbao"];
    return [toolPath("kubectl"), "exec", ...where, "--stdin", pod, "--", "sh"];
  }

  private async copyPlugin(pod: string, file: string): Promise<void> {
    await runScript(this.shellIn(pod), 'cat > "$1"; chmod 755 "$1"', [file], readFileSync(toolPath(PLUGIN)));
  }

  /** Sends requests to the first server. As a standby, it forwards them to the leader. */
  private async asRoot<T>(work: (root: BaoSession) => Promise<T>): Promise<T> {
    const bao = openBaoInPod(this.kube, { namespace: this.namespace, release: RELEASE }, POD);
    return work(baoSession(bao, this.token)).finally(() => bao.close());
  }

  private async applyChart(extraInitContainers: readonly object[] = []): Promise<void> {
    const server = {
      ...BESIDE_THE_REHEARSAL,
      image: { tag: OPENBAO_VERSION, pullPolicy: "IfNotPresent" },
      dataStorage: { size: "1Gi" },
      extraInitContainers,
      volumes: [{ name: PLUGINS_MOUNT.name, emptyDir: {} }],
      volumeMounts: [PLUGINS_MOUNT],
      standalone: { config: CONFIG },
    };
    const args = [
      "upgrade",
      "--install",
      RELEASE,
      join(this.charts, "openbao"),
      "--namespace",
      this.namespace,
    ];
    await runHelm([...args, "--values", "-"], { injector: { enabled: false }, server }, WAIT_SECONDS * 1000);
  }
}
