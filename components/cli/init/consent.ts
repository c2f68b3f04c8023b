// Decides which stored settings a takeover adopts only with the user's consent. Anybody who may write ConfigMaps can have
// changed them, so a setting needs consent if it gives up a protection, or acts with the user's credentials elsewhere.
import { snapshotSchema } from "../../config/carryConfig.ts";
import { settingsSchema, type Settings } from "../../run/storedSettings.ts";

/** A setting, or one field of it, that needs the user's consent. */
export interface Concession {
  readonly key: keyof Settings;
  /** Set if the rest of the setting is adopted without consent. */
  readonly field?: string;
  readonly consequence: string;
}

type Rule<Value> = (value: NonNullable<Value>) => Omit<Concession, "key"> | false;

const harmless = (): false => false;
const always = (consequence: string) => () => ({ consequence });
const ifTrue = (consequence: string) => (value: boolean) => value && { consequence };
const ifAny = (consequence: string) => (list: readonly unknown[]) => list.length > 0 && { consequence };

const REHEARSAL_HOURS = settingsSchema.parse({}).rehearsal.maxAgeHours;
const SNAPSHOT_HOURS = snapshotSchema.shape.maxAgeHours.parse(undefined);

/** The type requires a rule for every stored key, so that a new one is never adopted by oversight. */
const RULES: { readonly [Key in keyof Required<Settings>]: Rule<Settings[Key]> } = {
  jobImage: always("that image gets the server's data, the key and the token"),
  trial: always("the containers that it names run beside a copy of the server's data"),
  waivers: ifAny("the checks that they name do not stop a run"),
  discardEdits: ifAny("the migration undoes these edits of the live objects"),
  keepCache: ifTrue("the servers keep their cache, so one failed request can lose a transit key"),
  standbyReads: ifTrue("standbys answer reads, so a client can miss its own latest writes"),
  keepServices: ifTrue("the Services keep sending clients to sealed servers"),
  reseed: always("it decides what runs to fill the new store, and what may be lost"),
  talos: always("talosctl changes these nodes with your credentials"),
  externalSecrets: ifAny("it names objects to refresh in other namespaces"),
  inventory: ({ volatile, accepted }) =>
    volatile.length + accepted.length > 0 && {
      consequence: "differences in the content that it names do not stop a run",
    },
  // The field throwAway needs no consent, because it only counts in a namespace with the rehearsal's label.
  rehearsal: ({ maxAgeHours }) =>
    maxAgeHours > REHEARSAL_HOURS && { field: "maxAgeHours", consequence: "an older rehearsal counts" },
  snapshot: ({ maxAgeHours }) =>
    maxAgeHours > SNAPSHOT_HOURS && {
      field: "maxAgeHours",
      consequence: "an older snapshot is accepted, which lacks more writes",
    },
  git: ({ push }) => push && { field: "push", consequence: "stage land pushes with your credentials" },
  // These describe the server and the migration's target, and nobody can continue without them. The method reseed
  // cannot run without its own key.
  release: harmless,
  helmRelease: harmless,
  delivery: harmless,
  carry: harmless,
  replicas: harmless,
  performanceMultiplier: harmless,
  keySecret: harmless,
  unseal: harmless,
  tls: harmless,
  // A wrong value for one of these keys cannot cause a loss.
  alerts: harmless,
  jobResources: harmless,
  unsealTimeoutSeconds: harmless,
  readTimeoutSeconds: harmless,
  podTimeoutSeconds: harmless,
  copyTimeoutSeconds: harmless,
};

export function concessionsOf(settings: Partial<Settings>): Concession[] {
  return (Object.keys(RULES) as (keyof Settings)[]).flatMap((key) => {
    const value = settings[key];
    const found = value !== undefined && (RULES[key] as Rule<unknown>)(value);
    return found === false ? [] : [{ key, ...found }];
  });
}
