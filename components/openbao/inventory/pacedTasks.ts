import { QuotaPacer } from "../quota/quotaPacer.ts";
import type { QuotaRules } from "../quota/quotaRules.ts";
import { backlogReporter, reportForecast, type EstimateLog } from "../quota/readingTime.ts";
import type { Inventory } from "./entries.ts";
import { expectedRequests } from "./expectedRequests.ts";
import type { InventoryReader } from "./inventoryReader.ts";
import { isLargeStore } from "./sample.ts";
import { TaskStack, type Task } from "./taskStack.ts";

/** Bounds the memory of the requests that wait for their turn. */
const MAX_STARTED_TASKS = 10_000;

/** How an inventory deals with rate limit quotas. */
export interface Pacing {
  /** Loads an earlier inventory for the estimate, if there is a quota and no inventory to compare with. */
  readonly loadEarlier?: () => Promise<Inventory | undefined>;
  /** The reading is refused as soon as a quota is known to make it take longer. @default no limit */
  readonly limitSeconds?: number;
  /** True if a later step will read the values of the secrets that this inventory only lists. */
  readonly readsValuesLater?: boolean;
  /** True if that step reads only a sample of a large store. */
  readonly samplesLargeStore?: boolean;
  readonly log?: EstimateLog;
}

interface Options {
  readonly pacing?: Pacing;
  readonly before?: Inventory | undefined;
  readonly seconds?: number;
  readonly namesOnly?: boolean;
}

/** The tasks of an inventory, run at a pace that keeps to the server's rate limit quotas. */
export class PacedTasks extends TaskStack {
  private rules: QuotaRules | undefined;
  private earlier: Inventory | undefined;
  private readonly reader: InventoryReader;
  private readonly options: Options;

  constructor(reader: InventoryReader, options: Options) {
    super();
    this.reader = reader;
    this.options = options;
  }

  /** A task that fails ends the others, whose requests might otherwise wait for a long time. */
  override push(task: Task): void {
    super.push(() =>
      task().catch((error: unknown) => {
        this.reader.pacer?.abort(error);
        throw error;
      }),
    );
  }

  override async drain(limit: { readonly parallel: number }): Promise<void> {
    const rules = await this.reader.readQuotas();
    if (rules.quotas.length === 0) return super.drain(limit);
    const { pacing = {}, before, seconds = Infinity, namesOnly } = this.options;
    const limitSeconds = Math.min(seconds, pacing.limitSeconds ?? Infinity);
    this.rules = rules;
    this.earlier = before ?? (await pacing.loadEarlier?.());
    this.reader.pacer = new QuotaPacer(rules, {
      get parallel() {
        return limit.parallel;
      },
      expected: expectedRequests(this.earlier?.entries ?? [], namesOnly),
      onBacklog: backlogReporter(limitSeconds, this.earlier !== undefined, pacing.log),
    });
    // The tasks start early. Their requests wait in the pacer, which therefore knows what is left to do.
    return super.drain({ parallel: MAX_STARTED_TASKS });
  }

  /**
   * Says how long a later step will need to read the values, while nothing has been changed yet.
   * @throws Error if that reading would exceed the time limit
   */
  forecast(listed: Inventory): void {
    const { readsValuesLater, samplesLargeStore, limitSeconds = Infinity, log } = this.options.pacing ?? {};
    if (this.rules === undefined || readsValuesLater !== true) return;
    if (samplesLargeStore === true && isLargeStore(listed)) return;
    // Only the earlier inventory can show how many versions a secret has.
    const known = new Map(this.earlier?.entries.map((item) => [item.id, item]));
    const expected = expectedRequests(listed.entries.map((item) => known.get(item.id) ?? item));
    reportForecast(new QuotaPacer(this.rules, { parallel: 1, expected }).longestBacklog(), limitSeconds, log);
  }
}
