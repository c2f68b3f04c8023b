import { z } from "zod";
import { localPath } from "./carryConfig.ts";

const KEY_OR_TOKEN =
  /^(?:[0-9a-f]{32,}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?:hv)?[sbr]\.[-\w.]{20,})$/i;

/** The name of a key in a Secret or ConfigMap. */
export const secretKey = z
  .string()
  .max(253)
  .regex(/^[-._a-zA-Z0-9]+$/, 'a Secret key: letters, digits, "-", "_" and "."')
  .refine((name) => !KEY_OR_TOKEN.test(name), "the name of a key in the Secret, not its content");

const shareKeys = z
  .array(secretKey)
  .min(2)
  .max(20)
  .refine((names) => new Set(names).size === names.length, "distinct names, one for each key share");

/** An unseal key or key share in base64. A path of the same shape is accepted if it begins with "./". */
const BASE64_KEY = /^[A-Za-z0-9+][A-Za-z0-9+/]{42}[A-Za-z0-9+/=]$/;

/** The path of the key file or the token file. Messages print it, so it must not be the content of that file. */
export const keyFilePath = localPath.refine(
  (path) => !path.split(/[\s,"']+/).some((word) => KEY_OR_TOKEN.test(word) || BASE64_KEY.test(word)),
  "the path of a file, not its content",
);

/** The name of an object or namespace. */
export const dnsLabel = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/, 'a DNS-1123 label: lower case letters, digits and "-"');

/** Config key `keySecret`. */
export const keySecretSchema = z.strictObject({
  name: dnsLabel.default("openbao-unseal").describe("name of the Secret, in OpenBao's namespace"),
  unsealKey: z
    .union([secretKey, shareKeys], {
      error: "the name of a key in the Secret, or a list of 2 to 20 names, one for each key share",
    })
    .default("unseal-key")
    .describe(
      "the key in the Secret that contains the unseal key, or a list of keys that each contain one key share",
    ),
  rootToken: secretKey
    .default("root-token")
    .describe(
      "the key in the Secret that contains the OpenBao token (docs/security.md#the-token); may be the same as unsealKey",
    ),
});

/**
 * The values of the config key `unseal`. There is none for auto-unseal, because the program detects that from
 * the server.
 */
export const UNSEALS = ["secret", "people"] as const;

export const DEFAULT_UNSEAL_TIMEOUT_SECONDS = 3600;

/** The config keys for unsealing the servers, and for the OpenBao token. */
export const unsealConfigKeys = {
  unseal: z
    .enum(UNSEALS)
    .default("secret")
    .describe(
      "who unseals the servers: secret (this program, with the keys in the key Secret or in keyFile) or people (key holders type their key shares while the program waits)",
    ),
  unsealTimeoutSeconds: z
    .number()
    .int()
    .min(60)
    .max(86400)
    .default(DEFAULT_UNSEAL_TIMEOUT_SECONDS)
    .describe("how long a step or a command waits for the key holders to unseal one server, in seconds"),
  keyFile: keyFilePath
    .optional()
    .describe(
      "file on this machine with the output of bao operator init, or with the key shares; the program unseals with it instead of the key Secret, and uses its root token if there is no other (docs/seals.md)",
    ),
  tokenFile: keyFilePath
    .optional()
    .describe(
      "file on this machine that contains the OpenBao token; it is used instead of the token in the key Secret",
    ),
};
