import { z } from "zod";

/** The values of the config key `carry`, which selects the migration method. docs/data-paths.md describes each. */
export const METHOD_CONFIG_VALUES = ["migrate", "restore", "reseed", "none"] as const;

/** Path of a file or folder on this machine. */
export const localPath = z
  .string()
  .min(1)
  .max(4096)
  .regex(/^[^\0\n\r]+$/, "a path without line breaks");
const line = z.string().min(1).max(500);
const jobName = z
  .string()
  .max(52)
  .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/, "the name of a CronJob or Job");

/** The config key `snapshot`, which is used if the config key `carry` is restore or none. */
export const snapshotSchema = z.strictObject({
  file: localPath.describe(
    "path of the Raft snapshot file on this machine; if the program writes the file, it has mode 0600",
  ),
  from: z
    .enum(["source", "file"])
    .default("source")
    .describe(
      "where the snapshot comes from: source (the program takes it from the running Raft server) or file (snapshot.file already contains it)",
    ),
  maxAgeHours: z
    .number()
    .min(0.1)
    .max(8760)
    .default(24)
    .describe("maximum age of the snapshot, in hours; an older snapshot is refused"),
});

/** The config key `backup`: backup files on this machine, which survive a loss of the cluster's volumes. */
export const backupSchema = z.strictObject({
  file: localPath
    .optional()
    .describe(
      "file on this machine to which stage backup saves a copy of the old store, with mode 0600; default: openbao-backup.RELEASE-ID.tar.gz in the project folder, unless check backup-off-volume is waived",
    ),
  snapshotFile: localPath
    .optional()
    .describe(
      "file on this machine to which stage verify saves a Raft snapshot that has passed a test restore, with mode 0600",
    ),
});

/**
 * The config key `reseed`. It is used if the config key `carry` is reseed: OpenBao then starts with a new,
 * empty store, which the user's own Jobs fill.
 */
export const reseedSchema = z.strictObject({
  jobs: z
    .array(
      z.strictObject({
        kind: z
          .enum(["CronJob", "Job"])
          .default("CronJob")
          .describe("kind of the Kubernetes object that is the template for the Job"),
        name: jobName.describe("name of that CronJob or Job, in OpenBao's namespace"),
        rebuilds: z
          .array(line)
          .max(100)
          .default([])
          .describe("OpenBao paths (mount/path) whose content this Job recreates"),
      }),
    )
    .max(20)
    .default([])
    .describe("your Jobs that fill the new, empty OpenBao; they run one after the other"),
  discard: z
    .array(line)
    .max(100)
    .default([])
    .describe("OpenBao paths whose content you accept to lose, because no Job recreates it"),
});

/** The config key `inventory`: how OpenBao's content is compared before and after the migration. */
export const inventorySchema = z.strictObject({
  strict: z
    .boolean()
    .optional()
    .describe(
      "if true, every item that is missing from the running server stops the run, even if a client may have deleted it; set it only if you freeze all writes. A large store is then compared completely, and not by a sample. Migration methods other than migrate are always strict",
    ),
  volatile: z
    .array(line)
    .max(100)
    .default([])
    .describe(
      "OpenBao paths (mount/path) under which the comparison tolerates every difference, such as a mount that clients empty regularly",
    ),
  accepted: z
    .array(
      z.string().regex(/^[-_A-Za-z0-9]{8}$/, "an id of 8 characters, as printed by the content comparison"),
    )
    .max(1000)
    .default([])
    .describe(
      "ids of differences that somebody made on purpose after the program listed OpenBao's content, as printed by a failed comparison; an id stands for one item, for a whole mount that was removed or emptied, or for storage entries that would not open on Raft",
    ),
  namesFile: localPath
    .optional()
    .describe(
      "file to which a comparison writes the ids and names of the items that differ, with mode 0600; if not set, the names are written nowhere",
    ),
});
