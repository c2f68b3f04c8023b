import { posix } from "node:path";
import { resolve } from "node:path";
import { docsPath, removeConfig, setConfig } from "./commands.ts";
import { rule, type ConfigFinding } from "./configRule.ts";
import { reaches } from "./configSchema.ts";
import { MIGRATION_METHODS } from "./migrationMethod.ts";
import { GIT_VALUES } from "./deliveryConfig.ts";
import { askToSet, type Remedy } from "./remedy.ts";

/**
 * The validation rules for the config key `carry`, which selects the migration method, and for the keys that
 * only some methods use. Findings name config keys without the prefix "openbao-migration:".
 */
export const METHOD_RULES = [
  rule(["carry", "snapshot"], ({ carry, snapshot }) => {
    const { usesSnapshot, keepsStore } = MIGRATION_METHODS[carry];
    if (!usesSnapshot)
      return snapshot === undefined ? [] : [unusedKeyFinding("snapshot", carry, "restore or none")];
    if (snapshot === undefined) {
      return [
        {
          key: "snapshot",
          found: "nothing",
          expected: `the path of the snapshot file, because the config key carry is ${carry}`,
          fix: askToSet("snapshot.file", "the path of the snapshot file on this machine"),
        },
      ];
    }
    if (!keepsStore || snapshot.from === "source") return [];
    return [
      {
        key: "snapshot.from",
        found: '"file"',
        expected:
          '"source", because the migration method none keeps the running Raft storage, and takes the snapshot as a backup of it',
        fix: change("snapshot.from", "source"),
      },
    ];
  }),
  rule(["carry", "reseed"], ({ carry, reseed }) => {
    if (!MIGRATION_METHODS[carry].makesNewKeys)
      return reseed === undefined ? [] : [unusedKeyFinding("reseed", carry, "reseed")];
    if (reseed !== undefined && reseed.jobs.length + reseed.discard.length > 0) return [];
    return [
      {
        key: "reseed",
        found: "nothing",
        expected:
          "the Jobs that fill the new storage, or the paths whose content may be lost, because the migration method reseed starts OpenBao empty",
        fix: askToSet("reseed.jobs[0].name", "the name of a CronJob that fills the new storage"),
      },
    ];
  }),
  rule(["carry", "backup"], ({ carry, backup }) =>
    backup?.file === undefined || MIGRATION_METHODS[carry].copiesEntries
      ? []
      : [unusedKeyFinding("backup.file", carry, "migrate")],
  ),
  rule(["backup", "snapshot"], ({ backup, snapshot }) => {
    const [own, ...others] = [backup?.snapshotFile, backup?.file, snapshot?.file].map(
      (file) => file && resolve(file),
    );
    if (own === undefined || !others.includes(own)) return [];
    return [
      {
        key: "backup.snapshotFile",
        found: `the same file as ${others[0] === own ? "backup.file" : "snapshot.file"}`,
        expected: "a different file, so that neither overwrites the other",
        fix: askToSet("backup.snapshotFile", "the path of another file"),
      },
    ];
  }),
];

function unusedKeyFinding(key: string, carry: string, fits: string): ConfigFinding {
  return {
    key,
    found: `a value, but carry is ${carry}`,
    expected: `no value, because this key is only used if the config key carry is ${fits}`,
    fix: ["Change the config key carry, or remove this key:", removeConfig(key)],
  };
}

/**
 * The validation rules for the config keys `rollback` and `cleanup`. Findings name config keys without the
 * prefix "openbao-migration:".
 */
export const ROLLBACK_AND_CLEANUP_RULES = [
  // With the migration methods restore and reseed, the config does not show whether the old server had file
  // storage. The preflight check rollback-file-data finds that out.
  rule(["rollback", "carry"], ({ rollback, carry }) => {
    const { keepsStore, startsEmpty } = MIGRATION_METHODS[carry];
    if (!(rollback === "discard-writes" && keepsStore) && !(rollback === "keep-writes" && startsEmpty))
      return [];
    return [
      {
        key: "rollback",
        found: `${rollback}, but carry is ${carry}`,
        expected:
          rollback === "discard-writes"
            ? "false or keep-writes, because the server was already on Raft, and has no old store to go back to [F80]"
            : "another rollback mode, because keep-writes is only possible with the migration methods migrate and none [F80]",
        fix: [
          `${docsPath("rollback.md")} lists the rollback modes of each migration method. The mode one-node keeps every write:`,
          setConfig({ rollback: "one-node" }),
        ],
      },
    ];
  }),
  rule(["cleanup", "carry"], ({ cleanup, carry }) =>
    cleanup === undefined || MIGRATION_METHODS[carry].copiesEntries
      ? []
      : [
          cleanupFinding(
            `a value, but carry is ${carry}`,
            "no value, because only the migration method migrate leaves an old store to remove",
          ),
        ],
  ),
  rule(["cleanup", "rollback"], ({ cleanup, rollback }) =>
    cleanup !== undefined && rollback
      ? [
          cleanupFinding(
            `a value, but rollback is ${rollback}`,
            "no value, because a rollback needs the old store",
          ),
        ]
      : [],
  ),
  rule(["cleanup", "stage"], ({ cleanup, stage }) =>
    cleanup === undefined || reaches(stage, "land")
      ? []
      : [
          cleanupFinding(
            `a value, but stage is ${stage}`,
            "no value until stage land is done, because a rollback needs the old store",
          ),
        ],
  ),
  rule(["cleanup", "release"], ({ cleanup, release }) => {
    const claim = `data-${release}-0`;
    // The chart may append a suffix to the release's name, so only the start and end are checked here. The
    // cleanup step checks the exact name.
    const fits = cleanup?.fileData.startsWith(`data-${release}`) === true && cleanup.fileData.endsWith("-0");
    if (cleanup === undefined || fits) return [];
    const wanted = cleanupFinding(
      JSON.stringify(cleanup.fileData),
      `${claim}, the PersistentVolumeClaim that contains the old store`,
    );
    const fix = change("cleanup.fileData", claim);
    return [{ ...wanted, key: "cleanup.fileData", fix }];
  }),
];

function cleanupFinding(found: string, expected: string): ConfigFinding {
  return { key: "cleanup", found, expected, fix: remove("cleanup") };
}

const NO_GIT: ConfigFinding = {
  key: "git",
  found: "a Git checkout",
  expected:
    "no value, because with delivery external you give the Helm values to your deployment tool yourself, in stage cutover",
  fix: remove("git"),
};

const TWO_VALUES_FILES: ConfigFinding = {
  key: "git.application",
  found: "a value, but git.values is set, too",
  expected: "only one of the two, because stage land writes the Helm values to one file",
  fix: remove("git.application"),
};

/**
 * The validation rules that depend on the config key `delivery`, which names the tool that deploys the chart.
 * For example, that tool decides whether the final Helm values are committed to a HelmRelease or to a values
 * file.
 */
export const DELIVERY_RULES = [
  rule(["git", "valuesFile"], ({ git, valuesFile }) => {
    if (valuesFile === undefined || git === undefined) return [];
    return [
      {
        key: "valuesFile",
        found: "a value, but git names a checkout",
        expected: "no value, because stage land writes the Helm values to the Git checkout",
        fix: remove("valuesFile"),
      },
    ];
  }),
  rule(["carry", "delivery"], ({ carry, delivery }) => {
    const { startsEmpty } = MIGRATION_METHODS[carry];
    if ((delivery !== "external" && delivery !== "argocd") || !startsEmpty) return [];
    return [
      {
        key: "carry",
        found: JSON.stringify(carry),
        expected: `migrate or none, because delivery is ${delivery}`,
        fix: change("carry", "migrate"),
      },
    ];
  }),
  rule(["git"], ({ git }) =>
    git?.patch !== undefined &&
    posix.normalize(git.patch) === posix.normalize(git.helmRelease ?? git.values ?? "")
      ? [
          finding(
            "git.patch",
            "the file that has the release's Helm values",
            "a second file, which overrides those values",
          ),
        ]
      : [],
  ),
  rule(["git", "delivery"], ({ git, delivery }) => {
    if (git === undefined) return [];
    if (delivery === "external") return [NO_GIT];
    const { key: wanted, what, unused: others } = GIT_VALUES[delivery];
    const isInline = delivery === "argocd" && git.application !== undefined;
    if (isInline && git.values !== undefined) return [TWO_VALUES_FILES];
    const missing = {
      key: `git.${wanted}`,
      found: "nothing",
      expected: what,
      fix: askToSet(`git.${wanted}`, "the path of that file inside the checkout"),
    };
    return [
      ...(git[wanted] === undefined && !isInline ? [missing] : []),
      ...others
        .filter((key) => git[key] !== undefined)
        .map((key) => ({
          key: `git.${key}`,
          found: JSON.stringify(git[key]),
          expected: `no value, because delivery is ${delivery}`,
          fix: remove(`git.${key}`),
        })),
    ];
  }),
];

/**
 * The config key `git.talosPatch` requires the key `talos`, because the Talos firewall rule that stage land
 * commits to Git lists the nodes' subnets.
 */
export const TALOS_RULE = rule(["git", "talos"], ({ git, talos }) =>
  git?.talosPatch === undefined || talos !== undefined
    ? []
    : [
        {
          key: "talos",
          found: "nothing",
          expected: "the nodes' subnets, because git.talosPatch names a file for the firewall rule",
          fix: askToSet("talos.nodeSubnets[0]", "a subnet of the nodes, such as 10.0.0.0/24"),
        },
      ],
);

/**
 * The rules for the unseal method and the key Secret. Migration methods that initialise a new store restrict both.
 */
export const SEAL_RULES = [
  rule(["unseal", "carry"], ({ unseal, carry }) =>
    unseal === "secret" || !MIGRATION_METHODS[carry].startsEmpty
      ? []
      : [
          {
            key: "unseal",
            found: `"people", but carry is ${carry}`,
            expected: `"secret", because the migration method ${carry} creates a new storage, and the program needs the unseal key for it`,
            fix: [
              "Put the key shares into the key Secret until stage land is done, and name them in the config key keySecret.unsealKey. Or choose the migration method that needs no stored key:",
              setConfig({ carry: "migrate" }),
            ],
          },
        ],
  ),
  rule(["keySecret", "tokenFile", "carry"], ({ keySecret, tokenFile, carry }) => {
    if (!MIGRATION_METHODS[carry].makesNewKeys) return [];
    const why = `because the migration method ${carry} creates one new unseal key and a new root token, and stores both in the key Secret`;
    return [
      ...(typeof keySecret.unsealKey === "string"
        ? []
        : [
            finding(
              "keySecret.unsealKey",
              "a list",
              `one name, ${why}`,
              change("keySecret.unsealKey", "unseal-key"),
            ),
          ]),
      ...(tokenFile === undefined ? [] : [finding("tokenFile", "a value", `no value, ${why}`)]),
    ];
  }),
  rule(["unseal", "git"], ({ unseal, git }) =>
    unseal === "secret" || git?.keySecret === undefined
      ? []
      : [
          finding(
            "git.keySecret",
            'a value, but unseal is "people"',
            "no value, because there is no unseal key in the cluster to compare the file with",
          ),
        ],
  ),
];

/** The rules for the config key `keyFile`, whose key shares must never get into the cluster. */
export const KEY_FILE_RULES = [
  rule(["keyFile", "unseal"], ({ keyFile, unseal }) =>
    keyFile === undefined || unseal === "secret"
      ? []
      : [
          finding(
            "unseal",
            '"people", but keyFile is set too',
            "only one of the two, because the program unseals the servers itself with the key file",
            [
              "To unseal with the key file, remove this key:",
              removeConfig("unseal"),
              "To let key holders unseal, remove the other one:",
              removeConfig("keyFile"),
            ],
          ),
        ],
  ),
  rule(["keyFile", "carry"], ({ keyFile, carry }) =>
    keyFile === undefined || !MIGRATION_METHODS[carry].startsEmpty
      ? []
      : [
          finding(
            "keyFile",
            `a value, but carry is ${carry}`,
            `no value, because the migration method ${carry} creates a new storage, and keeps its keys in the key Secret`,
            [
              "Put the key shares into the key Secret, and remove this key. The migration methods migrate and none work with a key file.",
              removeConfig("keyFile"),
            ],
          ),
        ],
  ),
  rule(["keyFile", "git"], ({ keyFile, git }) =>
    keyFile === undefined || git?.keySecret === undefined
      ? []
      : [
          finding(
            "git.keySecret",
            "a value, but keyFile is set",
            "no value, because the key shares of the key file are not copied to Git",
          ),
        ],
  ),
  rule(["keyFile", "harden"], ({ keyFile, harden }) =>
    keyFile === undefined || (harden?.seal ?? harden?.shares ?? harden?.rootToken) === undefined
      ? []
      : [
          finding(
            "harden",
            "a value, but keyFile is set",
            `no value, because stage harden only replaces keys that are in the key Secret. ${docsPath("seals.md#key-shares-in-a-file")} explains what to do instead`,
          ),
        ],
  ),
];

/**
 * The validation rules for the config of the optional stage harden, which replaces the stored unseal key and
 * can revoke the root token.
 */
export const HARDEN_RULES = [
  rule(["stage", "harden"], ({ stage, harden }) => {
    const requested = harden?.seal ?? harden?.shares ?? harden?.rootToken;
    if (stage !== "harden" || requested !== undefined) return [];
    const expected = "harden.seal, harden.shares or harden.rootToken, because stage is harden";
    return [
      finding(
        "harden",
        "nothing",
        expected,
        askToSet(
          "harden.seal.stanza",
          `the path of a file with the new seal stanza (${docsPath("seals.md")})`,
        ),
      ),
    ];
  }),
  rule(["harden", "git"], ({ harden, git }) => {
    if ((harden?.seal ?? harden?.shares) === undefined || git?.keySecret === undefined) return [];
    const expected =
      "no value, because stage harden removes the old unseal key from the cluster, and Git would bring it back";
    return [finding("git.keySecret", "a value, but harden.seal or harden.shares is set", expected)];
  }),
  rule(["harden"], ({ harden }) => {
    if (harden?.seal === undefined || harden.shares === undefined) return [];
    const expected =
      "only one of the two keys, because with auto-unseal the servers are not unsealed with key shares";
    return [finding("harden.shares", "a value, but harden.seal is set too", expected)];
  }),
  rule(["harden", "unseal"], ({ harden, unseal }) => {
    if (harden?.seal === undefined || unseal === "secret") return [];
    const expected = `no value, because the program needs the unseal key to change the seal. ${docsPath("seals.md")} explains how key holders change it`;
    return [finding("harden.seal", 'a value, but unseal is "people"', expected)];
  }),
  rule(["harden"], ({ harden }) => {
    if ((harden?.seal ?? harden?.shares) === undefined || harden?.keepKeyIn !== undefined) return [];
    const expected =
      "a file to save the old unseal key to. Stage harden removes that key from the cluster, but a recovery and older backups still need it";
    return [
      finding("harden.keepKeyIn", "nothing", expected, askToSet("harden.keepKeyIn", "the path of that file")),
    ];
  }),
  rule(["harden", "tokenFile"], ({ harden, tokenFile }) => {
    if (harden?.rootToken === undefined || tokenFile !== undefined) return [];
    const expected =
      "a file with another token, because harden.rootToken revokes the token in the key Secret";
    return [finding("tokenFile", "nothing", expected, askToSet("tokenFile", "the path of that file"))];
  }),
];

function finding(key: string, found: string, expected: string, fix = remove(key)): ConfigFinding {
  return { key, found, expected, fix };
}

function remove(key: string): Remedy {
  return ["Remove the key:", removeConfig(key)];
}

function change(key: string, value: string): Remedy {
  return [`Set it to ${value}:`, setConfig({ [key]: value })];
}
