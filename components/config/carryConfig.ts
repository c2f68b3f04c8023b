import { z } from "zod";

/** How the data goes over to Raft; docs/data-paths.md describes each way. */
export const CARRIES = ["migrate", "restore", "reseed", "none"] as const;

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

/** Config key `snapshot`: for carry restore and none. */
export const snapshotSchema = z.strictObject({
  file: localPath.describe(
    "path of the Raft snapshot on this machine; what the program writes there has mode 0600",
  ),
  from: z
    .enum(["source", "file"])
    .default("source")
    .describe("source: taken from the running Raft source; file: it lies at the path already"),
  maxAgeHours: z
    .number()
    .min(0.1)
    .max(8760)
    .default(24)
    .describe("oldest snapshot that is accepted, in hours"),
});

/** Config key `backup`: the copies that outlive the cluster's volumes. */
export const backupSchema = z.strictObject({
  file: localPath
    .optional()
    .describe("file on this machine that gets the copy of the file storage in stage backup, with mode 0600"),
  snapshotFile: localPath
    .optional()
    .describe("file on this machine that gets a proved Raft snapshot in stage verify, with mode 0600"),
});

/** Config key `reseed`: for carry reseed. */
export const reseedSchema = z.strictObject({
  jobs: z
    .array(
      z.strictObject({
        kind: z.enum(["CronJob", "Job"]).default("CronJob").describe("kind of the template"),
        name: jobName.describe("name of the CronJob or Job in OpenBao's namespace that is run"),
        rebuilds: z.array(line).max(100).default([]).describe("paths (mount/path) that it makes again"),
      }),
    )
    .max(20)
    .default([])
    .describe("Jobs that fill the new store, run one after the other"),
  discard: z
    .array(line)
    .max(100)
    .default([])
    .describe("paths whose content is given up, because nothing makes it again"),
});

/** Config key `inventory`: how the content is compared after it went over. */
export const inventorySchema = z.strictObject({
  volatile: z
    .array(line)
    .max(100)
    .default([])
    .describe(
      "paths (mount/path), with all below them, whose entries clients delete or rewrite without a version",
    ),
  accepted: z
    .array(z.string().regex(/^[-_A-Za-z0-9]{8}$/, "an id of 8 characters, as the comparison names it"))
    .max(1000)
    .default([])
    .describe("ids of entries that clients removed or changed on purpose since the inventory"),
  namesFile: localPath
    .optional()
    .describe(
      "file that gets the ids and names of entries that differ, with mode 0600; absent: no name is written",
    ),
});
