// Has the trial's test servers open the storage entries, and decides whether the migration may go on.
import type { EntryProof } from "../../cluster/stepFacts.ts";
import { docsPath, setConfig } from "../../config/commands.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { windowFor } from "../../openbao/inventory/readWindow.ts";
import { issuerKeys } from "../../openbao/issuer.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";
import { supplyToken } from "../../openbao/keys/tokenProblem.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { UnexpectedReply } from "../../openbao/openBaoStatus.ts";
import type { Mount } from "../../openbao/passiveEngines.ts";
import { cleanFolders } from "../../openbao/storageEntries/cleanNames.ts";
import { entryId, readableKeys } from "../../openbao/storageEntries/entryNames.ts";
import { openEntries } from "../../openbao/storageEntries/openEntries.ts";
import { outsideOwnPlaces } from "../../openbao/storageEntries/ownPlaces.ts";
import { entryProofSentence } from "../../run/comparisonLine.ts";
import { logProgress, Refused, type StepContext } from "../../run/step.ts";
import { MESSAGE, type MessageKind } from "../../run/stepEvents.ts";
import { amount } from "../../text/text.ts";
import { acceptIds } from "../comparisonVerdict.ts";
import { writeNames } from "../namesFile.ts";
import { oldStoreOf } from "../../run/state/readState.ts";

/** If more entries fail, one id stands for all of them. */
const MOST_SHOWN_IDS = 10;
const PROGRESS_STEP = 1000;

/** Collects the results of all test servers of one trial. */
export class EntryProver {
  private opened = 0;
  private readonly unopened = new Set<string>();
  private readonly ctx: StepContext<"accepted" | "namesFile">;
  private readonly mounts: readonly Mount[];

  constructor(ctx: StepContext<"accepted" | "namesFile">, mounts: readonly Mount[]) {
    this.ctx = ctx;
    this.mounts = mounts;
  }

  /** @param only the mounts whose entries this server has. @default it has the isolated copy, and begins the proof */
  readonly open = async (bao: OpenBao, token: Credential, only?: readonly Mount[]): Promise<void> => {
    const { ctx, mounts } = this;
    const [isOutside, isClean] = [outsideOwnPlaces(mounts), cleanFolders(mounts)];
    const { opened, unopened } = await openEntries(bao, token, {
      ...(only && { folders: only.map(({ storage }) => `${storage}/`) }),
      isLeftOut: (folder) => isOutside(folder) || isClean(folder),
      window: await windowFor(ctx.kube, ctx.input.namespace, bao.where),
      progress(count) {
        if (count % PROGRESS_STEP === 0) logProgress(ctx, `${count} storage entries opened`);
      },
    });
    // A Job that is repeated has a new copy.
    if (only === undefined) this.unopened.clear();
    this.opened = opened + (only === undefined ? 0 : this.opened);
    const isIssuer = issuerKeys(mounts);
    for (const key of unopened) if (!isIssuer(key) && !isOutside(key)) this.unopened.add(key);
  };

  /** Returns true if every entry that does not open is one whose loss the user has accepted. */
  async passes(): Promise<boolean> {
    return (await this.unacceptedIds()).length === 0;
  }

  /**
   * Logs the result, and returns it for the journal.
   * @throws Refused if an entry would be lost
   */
  async conclude(kind: MessageKind = MESSAGE): Promise<EntryProof> {
    const ids = await this.unacceptedIds();
    if (ids.length > 0) throw await this.refusal(ids);
    const proof = { opened: this.opened, givenUp: this.unopened.size };
    this.ctx.log(`${entryProofSentence(proof)}.`, [], kind);
    return proof;
  }

  private async unacceptedIds(): Promise<string[]> {
    const { kube, input } = this.ctx;
    const hmacKey = await inventoryKey(kube, input.namespace);
    const accepted = new Set(input.accepted);
    const keys = [...this.unopened].filter((key) => !accepted.has(entryId(hmacKey, key))).sort();
    const ofAll = entryId(hmacKey, keys.join("\n"));
    if (accepted.has(ofAll)) return [];
    return keys.length > MOST_SHOWN_IDS ? [ofAll] : keys.map((key) => entryId(hmacKey, key));
  }

  private async refusal(ids: readonly string[]): Promise<Refused> {
    const { ctx, unopened } = this;
    const { namespace, namesFile } = ctx.input;
    const [hmacKey, nameOf] = [await inventoryKey(ctx.kube, namespace), readableKeys(this.mounts)];
    writeNames(ctx, () =>
      [...unopened].map((key) => `does not open ${entryId(hmacKey, key)}: ${JSON.stringify(nameOf(key))}`),
    );
    const [them, ofThem] = unopened.size === 1 ? ["it", "its name"] : ["them", "their names"];
    return new Refused(
      `the migration would lose ${amount(unopened.size, "storage entry")}, because OpenBao could not read ${them} on Raft. ` +
        `${(await oldStoreOf(ctx)).kind.isDatabase ? "Such an entry is damaged, or had an extra slash in its name before the store was converted to its present storage" : "Such an entry is damaged, is a file that somebody has copied inside the file storage, or has an extra slash in its name, as in a//b. File storage ignores that slash, and the copy to Raft drops it"}. The server keeps running, and nothing was migrated`,
      "F119",
      [
        ...(namesFile === undefined
          ? [
              `Names may be confidential, so they are not shown. To have the next run write ${ofThem} to a file:`,
              setConfig({ "inventory.namesFile": "names.txt" }),
            ]
          : [`The file "${namesFile}" has ${ofThem}, without the extra slash.`]),
        `Store ${them} under a name without that slash, as ${docsPath("troubleshooting.md#an-entry-does-not-open")} describes. Or accept that you lose ${them}:`,
        acceptIds(ctx, ids),
      ],
    ).withFacts({ unopened: unopened.size });
  }
}

/** A `catch` handler for a trial. It explains a request that the token may not send to a test server, and rethrows. */
export function explainForbidden({ input }: StepContext): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof UnexpectedReply && error.status === 403)) throw error;
    throw new Refused(
      `it is not proven that the storage entries open on Raft, because the token lacks a permission on the test server (${error.message}). The server keeps running, and nothing was migrated`,
      "F27",
      supplyToken(input),
    );
  };
}
