// What each step does, in the words that the screen shows. The journal, --json and --verbose use the step's id.
import type { StepRegistry } from "../cluster/stepFacts.ts";
import { lineOf, ordinalOf } from "../cluster/stepIds.ts";
import { isPassedStep } from "./plan.ts";

type PlannedStep = Exclude<
  keyof StepRegistry,
  `passed-${string}` | `${string}-${"command" | "record"}` | "key-test"
>;

const LISTING = "Listing the content";
const COMPARING = "Comparing the content";
const SAVING_KEYS = "Committing the encrypted keys to Git";
const CHECKING_ISSUER = "Checking the identity token issuer";
const CHECKING_RESEED = "Checking what your Jobs can rebuild";

/** An `N` at the end of an id, and as a word of its title, stands for a follower's ordinal. */
const TITLES: Readonly<Record<PlannedStep, string>> = {
  "talos-firewall": "Opening the Talos firewall for Raft",
  "network-probe": "Testing the network",
  "inventory-backup": LISTING,
  "file-copy": "Backing up the data on its volume",
  "key-proof": "Testing the unseal key",
  trial: "Trying the migration on a copy",
  "backup-file": "Saving the backup on this machine",
  snapshot: "Saving and checking the snapshot",
  "reseed-check-backup": CHECKING_RESEED,
  pause: "Pausing deployments and CronJobs",
  "prepare-node": "Preparing the node for a cluster",
  "raft-values": "Applying the values for a cluster",
  "inventory-cutover": "Listing the content again",
  "key-proof-cutover": "Testing the unseal key again",
  "trial-cutover": "Checking that the trial still holds",
  "reseed-check": CHECKING_RESEED,
  "ask-raft-values": "Waiting for your values for Raft",
  stop: "Preparing and stopping the server",
  carry: "Copying the data to Raft",
  "final-snapshot": "Taking a last snapshot",
  "set-aside": "Moving the old store aside",
  flip: "Switching the server to Raft",
  roll: "Starting the server on Raft",
  restore: "Restoring the snapshot",
  init: "Initialising the new store",
  "git-keys": SAVING_KEYS,
  "unseal-0": "Unsealing the server",
  "fence-file-storage": "Locking the old store",
  "restore-issuer": CHECKING_ISSUER,
  "compare-cutover": COMPARING,
  "inventory-restored": LISTING,
  "reseed-jobs": "Running your Jobs to fill the store",
  "inventory-reseeded": LISTING,
  "service-values": "Setting how the Services route",
  "ask-replicas": "Waiting for your replica count",
  "follower-N": "Adding follower N",
  "apply-replicas": "Applying the replica count",
  "compare-verify": COMPARING,
  "failover-drill": "Testing a failover",
  "restart-nodes": "Testing a restart of each server",
  "compare-restarted": "Comparing the content at the end",
  "external-secrets": "Testing your ExternalSecrets",
  services: "Checking the Services and volumes",
  "snapshot-drill": "Saving and testing a snapshot",
  "git-keys-land": SAVING_KEYS,
  "land-git": "Writing the Helm values to keep",
  resume: "Resuming what the cutover paused",
  "zero-drift": "Checking the live objects for drift",
  "hand-back": "Handing your objects back",
  ending: "Checking volumes and snapshots",
  "inventory-harden": LISTING,
  "seal-values": "Applying the values for the new seal",
  "seal-migration": "Migrating to the new seal",
  "harden-shares": "Creating the new key shares",
  "restart-sealed": "Restarting without the old key",
  "rotate-key": "Rotating the encryption key",
  "compare-hardened": COMPARING,
  "remove-old-key": "Removing the old key from the Secret",
  "revoke-root-token": "Revoking the root token",
  "cleanup-file-data": "Deleting the old store",
  "rollback-begin": "Preparing the rollback",
  "rollback-inventory": "Listing the writes to be discarded",
  "rollback-trial": "Trying the rollback on a copy",
  "rollback-one-voter": "Reducing Raft to one voter",
  "rollback-one-node": "Removing the followers",
  "rollback-former-values": "Returning to one node and its values",
  "rollback-ask-values": "Waiting for your old Helm values",
  "rollback-key": "Testing the old unseal key",
  "rollback-stop": "Stopping the servers",
  "rollback-swap": "Putting the old store in place",
  "rollback-init": "Putting the old keys into the Secret",
  "rollback-values": "Applying the old Helm values",
  "rollback-unseal": "Starting and unsealing the server",
  "rollback-issuer": CHECKING_ISSUER,
  "rollback-compare": COMPARING,
  "rollback-resume": "Resuming what the cutover paused",
  "rollback-set-aside-N": "Moving the data of follower N aside",
  "rollback-flux": "Checking that nothing stays paused",
};

export const LONGEST_TITLE: number = Math.max(...Object.values(TITLES).map((title) => title.length));

/** Returns what a step does. A step that this release does not know is called by its id. */
export function stepTitle(id: string): string {
  if (isPassedStep(id)) return "Recording that the stage has passed";
  const line = lineOf(id);
  if (!Object.hasOwn(TITLES, line)) return id;
  const title = TITLES[line as PlannedStep];
  return line === id ? title : title.replace(/\bN\b/, String(ordinalOf(id)));
}
