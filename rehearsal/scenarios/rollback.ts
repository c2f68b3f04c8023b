// Rehearses a rollback that keeps every write. In addition to the client's writes, a simulated administrator
// makes changes on Raft that a naive copy would miss: new mounts, a new policy, a new namespace and a deleted
// secret.
import { isEntryOf, readJournal } from "../../components/cluster/journal.ts";
import type { WriteKeepingMode } from "../../components/config/rollbackMode.ts";
import type { OpenBao } from "../../components/openbao/openBaoClient.ts";
import { raftPeers, sealStatus } from "../../components/openbao/openBaoStatus.ts";
import type { Claim } from "../claims/claim.ts";
import { formerValuesClaim, readInstalled, type Installed } from "../claims/formerValuesClaim.ts";
import { ledgerClaims } from "../claims/ledgerClaims.ts";
import { findActiveServer, withServers } from "../cluster/servers.ts";
import { readLoadLog } from "../load/clientLoad.ts";
import { longestOutage } from "../load/loadLog.ts";
import { verifyAcknowledged } from "../load/verifyAcknowledged.ts";
import { spellCount } from "../objects/names.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { finalServers } from "../options/lastStage.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { failureReason } from "../pulumi/errorLines.ts";
import type { RollbackHooks } from "../pulumi/runStages.ts";
import { baoSession, type BaoSession } from "../source/baoSession.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import type { Rehearsal } from "./setUp.ts";

/** The name of the mounts and of the policy that are created while the server is on Raft. */
const NEW = "made-on-raft";
const NAMESPACE = "team-on-raft";
/** A mount that is created before the migration. */
const OLD = "made-on-files";
const DELETED = `${OLD}/deleted-on-raft`;
/** A secret whose name is valid in Raft, but too long for a file name. */
const TOO_LONG_NAME = `${OLD}/${"n".repeat(250)}`;
const VALUE = { word: "kept" };

export class KeepingRollback implements RollbackHooks {
  readonly claims: Claim[] = [];
  private beganMs = 0;
  /** Only a source that is one Raft node gets its former values back in the rollback mode one-node. */
  private former: Installed | undefined;
  private readonly run: Rehearsal;
  readonly rollbackMode: WriteKeepingMode;
  private readonly loadFile: string;

  /** @param loadFile the log file of the client load, which keeps writing during the rollback */
  constructor(run: Rehearsal, rollbackMode: WriteKeepingMode, loadFile: string) {
    this.run = run;
    this.rollbackMode = rollbackMode;
    this.loadFile = loadFile;
  }

  /** Creates the test data that must exist before the migration. */
  async prepare(): Promise<void> {
    const { kube, options } = this.run;
    if (REHEARSED_METHODS[options.method].keepsStore) this.former = await readInstalled(kube, options);
    await this.asRoot(1, async (root) => {
      await root.call("POST", `sys/mounts/${OLD}`, { type: "kv" });
      if (this.rollbackMode === "keep-writes") await root.call("PUT", DELETED, VALUE);
    });
  }

  async before(): Promise<void> {
    const { rollback, replicas } = this.run.options;
    const servers = rollback === "cutover" ? 1 : replicas;
    await this.asRoot(servers, async (root, bao, token) => {
      const voters = (await raftPeers(bao, token)).filter(({ voter }) => voter).length;
      this.claims.push({
        claim: `before the rollback, Raft had ${spellCount(servers)}`,
        holds: voters === servers,
        seen: spellCount(voters),
      });
      await root.call("POST", `sys/namespaces/${NAMESPACE}`, {});
      for (const session of [root, root.inNamespace(NAMESPACE)]) {
        await session.call("POST", `sys/mounts/${NEW}`, { type: "kv" });
        await session.call("PUT", `${NEW}/secret`, VALUE);
      }
      await root.call("PUT", `sys/policies/acl/${NEW}`, {
        policy: `path "${NEW}/*" { capabilities = ["read"] }`,
      });
      // After a rollback to one node, stage verify still compares the content with the listing from the
      // cutover, and a strict comparison would report a deleted secret from that listing as lost. So for this
      // rollback mode, delete a secret that was created after the listing.
      if (this.rollbackMode === "one-node") await root.call("PUT", DELETED, VALUE);
      await root.call("DELETE", DELETED);
    });
    if (this.rollbackMode === "keep-writes") this.claims.push(await this.checkLongNameIsRefused(servers));
    this.beganMs = Date.now();
  }

  async after(): Promise<void> {
    const load = readLoadLog(this.loadFile);
    const pause = `no write for ${(longestOutage(load, this.beganMs).lengthMs / 1000).toFixed(1)} s`;
    await this.asRoot(1, async (root, bao, token) => {
      const { checked, lost, wrong } = await verifyAcknowledged(bao, token, load);
      const { storageType } = await sealStatus(bao);
      const members = storageType === "raft" ? (await raftPeers(bao, token)).length : 1;
      this.claims.push(
        {
          claim: `the rollback (${this.rollbackMode}) kept every acknowledged write`,
          ofContent: true,
          holds:
            checked > 0 &&
            lost.length + wrong.length === 0 &&
            members === 1 &&
            storageType === (this.rollbackMode === "one-node" ? "raft" : this.run.options.storage),
          seen: `${checked} checked on ${members} server with storage ${storageType}, ${lost.length} lost, ${wrong.length} wrong; ${pause}`,
        },
        ...(await ledgerClaims(root, load, "after the rollback")),
        await changesClaim(root, "after the rollback"),
      );
    });
    if (this.former !== undefined)
      this.claims.push(formerValuesClaim(this.former, await readInstalled(this.run.kube, this.run.options)));
  }

  /** Checks that the administrator's changes also survived the second migration. */
  async end(): Promise<void> {
    const servers = finalServers(this.run.options);
    this.claims.push(await this.asRoot(servers, (root) => changesClaim(root, "after the second migration")));
  }

  private async checkLongNameIsRefused(servers: number): Promise<Claim> {
    const { stack, kube } = this.run;
    await this.asRoot(servers, (root) => root.call("PUT", TOO_LONG_NAME, VALUE));
    const { code, output } = await stack.up();
    const touched = (await readJournal(kube, SOURCE_NAMESPACE)).some(
      isEntryOf(["rollback-one-voter", "rollback-stop"]),
    );
    await this.asRoot(servers, (root) => root.call("DELETE", TOO_LONG_NAME));
    const why = failureReason(output);
    const named = /entry [0-9a-f]{8}: a segment of the entry's path is too long/.exec(why)?.[0];
    return {
      claim:
        "an entry whose name is too long for the old storage is refused before any server stops, and is reported by its id only",
      holds: code !== 0 && named !== undefined && !touched && !output.includes("n".repeat(250)),
      seen: named ?? why,
    };
  }

  /** Runs `work` with the root token on the active server among the first `replicas` servers. */
  private async asRoot<T>(
    replicas: number,
    work: (root: BaoSession, bao: OpenBao, token: string) => Promise<T>,
  ): Promise<T> {
    const { kube, options } = this.run;
    const token = await readSourceRootToken(kube);
    return withServers(kube, { ...options, replicas }, async (servers) => {
      const bao = await findActiveServer([...servers.values()]);
      return work(baoSession(bao, token), bao, token);
    });
  }
}

async function changesClaim(root: BaoSession, when: string): Promise<Claim> {
  const status = async (session: BaoSession, path: string) =>
    (await session.reply("GET", path, undefined, [404])).status;
  const found = {
    mount: await status(root, `${NEW}/secret`),
    namespace: await status(root.inNamespace(NAMESPACE), `${NEW}/secret`),
    policy: await status(root, `sys/policies/acl/${NEW}`),
  };
  const deleted = await status(root, DELETED);
  return {
    claim: `${when}, a mount, a policy and a namespace that were made on Raft are there, and a secret that was deleted is not`,
    ofContent: true,
    holds: Object.values(found).every((one) => one === 200) && deleted === 404,
    seen: Object.entries({ ...found, deleted })
      .map(([what, code]) => `${what}: HTTP ${code}`)
      .join(", "),
  };
}
