import { writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { generateKeyPairSync } from "node:crypto";
import { ensureTools, toolPath } from "../tools/tools.ts";
import { gitAs } from "./platformCheckout.ts";

/** The path of the encrypted copy of the key Secret in the sample GitOps repository. */
export const KEY_FILE = "k8s/providers/hetzner/infrastructure/controllers/openbao/unseal.sops.yaml";

const CHARACTERS = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

/**
 * Sets up SOPS for the sample GitOps repository as a user would: creation rules in the checkout, a new age
 * identity in a file in the run folder (mode 0600), and sops on PATH.
 * @returns the path for the config key `git.keySecret`
 */
export async function useSops(
  checkout: string,
  runDir: string,
  log: (line: string) => void,
): Promise<string> {
  await ensureTools(log, ["sops"]);
  process.env["PATH"] = [dirname(toolPath("sops")), process.env["PATH"] ?? ""].join(delimiter);
  const { identity, recipient } = ageIdentity();
  const file = join(runDir, "age-identity");
  writeFileSync(file, `${identity}\n`, { mode: 0o600 });
  process.env["SOPS_AGE_KEY_FILE"] = file;
  const rule = ["path_regex: \\.sops\\.yaml$", "encrypted_regex: ^(data|stringData)$", `age: ${recipient}`];
  writeFileSync(join(checkout, ".sops.yaml"), `creation_rules:\n  - ${rule.join("\n    ")}\n`);
  const git = gitAs("Platform");
  await git(checkout, "add", "--", ".sops.yaml");
  await git(checkout, "commit", "--quiet", "--message=Encrypt Secrets by SOPS");
  return KEY_FILE;
}

/**
 * Generates a disposable age identity as age-keygen would, and returns it with its recipient (the public
 * key).
 */
export function ageIdentity(): { readonly identity: string; readonly recipient: string } {
  const { privateKey } = generateKeyPairSync("x25519");
  const { d = "", x = "" } = privateKey.export({ format: "jwk" });
  return {
    identity: bech32("age-secret-key-", Buffer.from(d, "base64url")).toUpperCase(),
    recipient: bech32("age", Buffer.from(x, "base64url")),
  };
}

/** Encodes bytes in Bech32 (BIP 173): the prefix, "1", the bytes in groups of five bits, and a checksum. */
function bech32(prefix: string, bytes: Buffer): string {
  const values = toFiveBitGroups(bytes);
  const open = [
    ...[...prefix].map((one) => one.charCodeAt(0) >> 5),
    0,
    ...[...prefix].map((one) => one.charCodeAt(0) & 31),
  ];
  const check = checksum([...open, ...values, 0, 0, 0, 0, 0, 0]) ^ 1;
  const tail = Array.from({ length: 6 }, (_, at) => (check >> (5 * (5 - at))) & 31);
  return `${prefix}1${[...values, ...tail].map((value) => CHARACTERS[value]).join("")}`;
}

function toFiveBitGroups(bytes: Buffer): number[] {
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  return (bits.match(/.{1,5}/g) ?? []).map((group) => parseInt(group.padEnd(5, "0"), 2));
}

function checksum(values: readonly number[]): number {
  const generators = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
  return values.reduce((sum, value) => {
    const top = sum >>> 25;
    const next = ((sum & 0x1ffffff) << 5) ^ value;
    return generators.reduce((mixed, generator, bit) => ((top >> bit) & 1 ? mixed ^ generator : mixed), next);
  }, 1);
}
