import { z } from "zod";
import { localPath } from "./carryConfig.ts";

const stanza = z
  .string()
  .min(1)
  .max(16_384)
  .regex(/^[^\0]+$/, "a file, or the text of one seal block");

/** A PGP public key as printed by `gpg --export | base64`, or the path of a file that contains one. */
const pgpKey = z
  .string()
  .min(1)
  .max(65_536)
  .regex(/^[^\0\n\r]+$/, "a file, or one line of base64");

const shares = z
  .strictObject({
    pgpKeys: z
      .array(pgpKey)
      .min(2)
      .max(20)
      .describe(
        "one PGP public key for each key share, each given as the path of a file or as one line of base64",
      ),
    needed: z.number().int().min(2).max(20).describe("how many key shares are needed to unseal a server"),
    file: localPath.describe("file to which the PGP-encrypted key shares are written, with mode 0600"),
  })
  .refine(({ pgpKeys, needed }) => needed <= pgpKeys.length, {
    path: ["needed"],
    message: "a number that is not greater than the number of PGP keys",
  });

/**
 * The config key `harden`: how stage harden replaces the stored unseal key, and whether it revokes the root
 * token.
 */
export const hardenSchema = z.strictObject({
  seal: z
    .strictObject({
      stanza: stanza.describe(
        'the seal block for the server config, with its plugin block if it has one (docs/seals.md); either the path of an HCL file, or the text itself: seal "TYPE" {...}',
      ),
      values: localPath
        .optional()
        .describe(
          "YAML file of Helm values that the seal needs, such as environment variables, volumes or a ServiceAccount",
        ),
    })
    .optional()
    .describe("switches the servers from the stored unseal key to this auto-unseal"),
  shares: shares
    .optional()
    .describe("replaces the stored unseal key with key shares for several key holders"),
  keepKeyIn: localPath
    .optional()
    .describe(
      "file to which the old unseal key is saved as plain text, with mode 0600; required with harden.seal or harden.shares",
    ),
  rootToken: z
    .literal("revoke")
    .optional()
    .describe("revokes the root token, as the last step of stage harden"),
  rootLeases: z
    .literal("revoke")
    .optional()
    .describe(
      "revokes the root token even if secrets engines have leases; the leases that the root token created are revoked with it",
    ),
});
