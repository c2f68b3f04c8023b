import { z } from "zod";
import { localPath } from "./carryConfig";

const stanza = z
  .string()
  .min(1)
  .max(16_384)
  .regex(/^[^\0]+$/, "a file, or the text of one seal block");

/** A public key as `gpg --export | base64` gives it, or a file that holds one. */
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
      .describe("a PGP public key for each share: a file, or base64, in one line"),
    needed: z.number().int().min(2).max(20).describe("how many shares open a server"),
    file: localPath.describe("file that gets the encrypted shares, with mode 0600"),
  })
  .refine(({ pgpKeys, needed }) => needed <= pgpKeys.length, {
    path: ["needed"],
    message: "at most as many as there are PGP keys",
  });

/** Config key `harden`: what stage harden does away with. */
export const hardenSchema = z.strictObject({
  seal: z
    .strictObject({
      stanza: stanza.describe(
        'the seal block of the server config, with its plugin if it has one (docs/day-after.md): an HCL file, or its text, seal "TYPE" {...}',
      ),
      values: localPath
        .optional()
        .describe(
          "YAML file of Helm values that the seal needs, such as variables, volumes, a ServiceAccount",
        ),
    })
    .optional()
    .describe("the auto-unseal that takes the place of the key"),
  shares: shares.optional().describe("key shares for people, in place of the one key"),
  keepKeyIn: localPath
    .optional()
    .describe("file that gets the old key as plain text, with mode 0600; required with seal and shares"),
  rootToken: z.literal("revoke").optional().describe("revoke the root token, last of all"),
  rootLeases: z
    .literal("revoke")
    .optional()
    .describe("revoke the root token although there are leases: those that it has made end with it"),
});
