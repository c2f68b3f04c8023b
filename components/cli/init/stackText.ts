// Renders the stack's config file that `init` writes. Each detected key gets a comment that explains it.
import { docsPath } from "../../config/commands.ts";
import { configKey, type Stage } from "../../config/configSchema.ts";
import { unsealMethodOf, type UnsealMethod } from "../../openbao/keys/unsealMethod.ts";
import type { Discovered } from "./discover.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { toYaml } from "../../text/toYaml.ts";

/** The files that a stack writes in the project's folder. Git ignores them all. */
export interface OutputFiles {
  /** The final Helm values. A server config among them may contain a credential. */
  readonly values: string;
  readonly backup: { readonly file: string; readonly snapshotFile: string };
  readonly snapshot: string;
}

/** Each stack other than prod has its name in the names of its files, so that two stacks can share a folder. */
export function outputFiles(stack: string): OutputFiles {
  const name = stack.split("/").at(-1);
  const own = name === "prod" ? "" : `.${name}`;
  return {
    values: `openbao-raft-values${own}.yaml`,
    backup: { file: `openbao-backup${own}.tar.gz`, snapshotFile: `openbao-backup${own}.snap` },
    snapshot: `raft${own}.snap`,
  };
}

/** What `init` knows about the key file. It keeps none of the file's keys. */
export interface KeyFileAnswer {
  readonly path: string;
  /** How many key shares the file has. */
  readonly shares: number;
  readonly hasRootToken: boolean;
}

/** The config key `git`, with one of `helmRelease`, `values` and `application`. */
export interface GitAnswer {
  readonly checkout: string;
  readonly branch?: string;
  readonly helmRelease?: string;
  readonly patch?: string;
  readonly values?: string;
  readonly application?: string;
}

/** The settings that the user provides, because they cannot be detected in the cluster. */
export interface Answers {
  readonly git?: GitAnswer | undefined;
  readonly replicas?: 1;
  /** True if the user accepts all stored settings of a migration that the stack takes over. */
  readonly trustsSettings?: boolean;
  readonly tokenFile?: string;
  readonly keyFile?: KeyFileAnswer;
  readonly unseal?: "secret" | "people";
}

/**
 * Chooses the unseal method: auto-unseal if the server uses it. Otherwise the user's answer counts. Without
 * an answer, the key file is used, or the keys in a Secret if there are enough of them, or else key holders.
 */
export function chooseUnsealMethod(
  { seal, autoUnseal, keySecret, migration }: Discovered,
  answers: Answers,
): UnsealMethod {
  const keys = keySecret?.unsealKeys ?? [];
  const isInitOutput = keys.length === 1 && keys[0] === keySecret?.rootToken;
  const wasUsed = keys.length > 0 && migration?.settings.keySecret !== undefined;
  const inSecret = isInitOutput || wasUsed || keys.length >= Math.max(1, seal?.threshold ?? 1);
  const method = answers.unseal ?? (inSecret || answers.keyFile !== undefined ? "secret" : "people");
  if (seal !== undefined) return unsealMethodOf(method, seal);
  return autoUnseal === undefined ? method : "itself";
}

/** Returns the text of Pulumi.STACK.yaml for the detected server. */
export function stackText(found: Discovered, answers: Answers, stack: string): string {
  const { storage } = found;
  const files = outputFiles(stack);
  return [
    ...serverEntries(found, "network"),
    ...(answers.replicas === undefined
      ? []
      : entry(
          `The number of Raft nodes (${docsPath("migrating.md#one-node")}).`,
          "replicas",
          answers.replicas,
        )),
    ...(storage === "raft"
      ? entry("The server is on Raft already, so only nodes are added.", "carry", "none")
      : []),
    ...(storage === "raft"
      ? entry("A Raft snapshot is saved to this file first, as a backup.", "snapshot", {
          file: files.snapshot,
        })
      : []),
    ...entry(
      `Encrypted backups on this machine, in case the volumes are lost (${docsPath("backups.md")}).`,
      "backup",
      storage === "raft" ? { snapshotFile: files.backup.snapshotFile } : files.backup,
    ),
    ...accessEntries(found, answers),
    ...(found.externalSecrets === undefined
      ? []
      : entry(
          `Stage verify refreshes these ExternalSecrets, to test that they still read from OpenBao (${docsPath("migrating.md#if-you-use-external-secrets")}).`,
          "externalSecrets",
          found.externalSecrets,
        )),
    ...(answers.git === undefined
      ? valuesFileEntry(found, files)
      : entry("Stage land commits the final Helm values to a branch in this clone.", "git", answers.git)),
    "",
  ].join("\n");
}

/** Returns the beginning of the file: the stage, and the keys that identify the server. */
export function serverEntries(
  { context, namespace, namespaceUid, release, delivery }: Discovered,
  stage: Stage,
): string[] {
  return [
    `# The config for the real cluster. ${docsPath("config.md")} describes every key.`,
    "config:",
    ...entry(
      "The migration runs up to and including this stage: network, backup, cutover, replicas, verify, land.",
      "stage",
      stage,
    ),
    ...entry("The kubeconfig context. The program uses no other context.", "context", context),
    ...entry("OpenBao's namespace.", "namespace", namespace),
    ...(namespaceUid === undefined
      ? []
      : entry("No key or token is sent to a namespace with another uid.", "namespaceUid", namespaceUid)),
    ...entry("OpenBao's StatefulSet.", "release", release),
    ...entry(
      "The tool that deploys the Helm chart: flux, helm, argocd, or external (any other tool).",
      "delivery",
      delivery ?? "external",
    ),
  ];
}

/** Returns the keys for TLS, for unsealing and for the token. */
export function accessEntries(found: Discovered, answers: Answers): string[] {
  const { tls, seal, keySecret } = found;
  const unseal = chooseUnsealMethod(found, answers);
  const { keyFile } = answers;
  const keys = unseal === "secret" && keyFile === undefined ? (keySecret?.unsealKeys ?? []) : [];
  const rootToken = answers.tokenFile === undefined ? keySecret?.rootToken : undefined;
  const secret = {
    name: keySecret?.name,
    ...(keys.length > 0 && { unsealKey: keys.length === 1 ? keys[0] : keys }),
    ...(rootToken !== undefined && { rootToken }),
  };
  const shares = seal === undefined ? "" : ` (${seal.threshold} of ${seal.shares})`;
  return [
    ...(tls === undefined
      ? []
      : entry(
          tls.serverName === undefined
            ? "The listener uses TLS. This is the Secret that contains its CA."
            : "The listener uses TLS. This is the Secret that contains its CA, and a name in its certificate.",
          "tls",
          { caSecret: "SECRET", ...tls },
          tls.caSecret !== undefined,
        )),
    ...(unseal === "people"
      ? entry(
          `Key holders have the key shares${shares}, and type them when a stage asks for them.`,
          "unseal",
          unseal,
        )
      : []),
    ...(keyFile === undefined
      ? []
      : entry(
          `The file on this machine with the key shares${keyFile.hasRootToken ? " and the root token" : ""}. It is never copied.`,
          "keyFile",
          keyFile.path,
        )),
    ...(keys.length > 0 || rootToken !== undefined
      ? entry(
          `The Secret with the unseal key or the root token${found.migration?.settings.keySecret ? "" : ", guessed from the names of its keys"}.`,
          "keySecret",
          secret,
        )
      : []),
    ...(answers.tokenFile !== undefined || (rootToken === undefined && keyFile?.hasRootToken !== true)
      ? entry(
          `A file on this machine that contains an OpenBao token (${docsPath("security.md#the-token")}).`,
          "tokenFile",
          answers.tokenFile ?? "FILE",
          answers.tokenFile !== undefined,
        )
      : []),
  ];
}

export function valuesFileEntry({ delivery }: Discovered, files: OutputFiles): string[] {
  return delivery !== undefined && !deliveryOf({ delivery }).userAppliesValues
    ? entry(
        `Stage land writes the final Helm values to this file. To commit them to Git instead, see ${docsPath("delivery.md")}.`,
        "valuesFile",
        files.values,
      )
    : [];
}

/**
 * Renders one config key as YAML lines, below its comment.
 * @param isSet if false, the key is commented out, for the user to fill in
 */
export function entry(comment: string, key: string, value: unknown, isSet = true): string[] {
  const lines = toYaml({ [configKey(key)]: value })
    .trimEnd()
    .split("\n");
  return [`  # ${comment}`, ...lines.map((line) => `  ${isSet ? "" : "# "}${line}`)];
}
