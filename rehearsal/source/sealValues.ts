import { type Document, parseDocument, type YAMLMap, type YAMLSeq } from "yaml";
import { KEY_SERVER } from "../objects/names.ts";
import { ONE_KEY, shareKeys, type UnsealSetup, hookOf } from "../options/seal.ts";

/** The Secret that auto-unseal needs. It contains either the static key or the token for the key server. */
export const SEAL_SECRET = { name: "openbao-seal", key: "seal-key", token: "seal-token" };

/** The environment variable for the token of a transit seal, as OpenBao's documentation recommends. */
export const SEAL_VARIABLE = "VAULT_TRANSIT_SEAL_TOKEN";

const SERVER = ["spec", "values", "server"];
const CONFIG = [...SERVER, "standalone", "config"];
const KEYS_FOLDER = "/openbao/unseal";
const SEAL_FOLDER = "/openbao/seal";

/**
 * Returns the script of a postStart hook that submits the unseal key once, as soon as the server responds.
 * @param everySeconds the interval at which the script polls the server
 */
export function unsealOnce(everySeconds: number): string {
  return `until bao status >/dev/null 2>&1 || [ "$?" -eq 2 ]; do sleep ${everySeconds}; done
key=${KEYS_FOLDER}/unseal-key
if [ -s "$key" ] && [ "$(cat "$key")" != REPLACE_AFTER_INIT ]; then
  bao write -format=json sys/unseal key=@"$key" >/dev/null 2>&1
fi
exit 0
`;
}

export const STATIC = `
seal "static" {
  current_key_id = "rehearsal-1"
  current_key    = "file://${SEAL_FOLDER}/${SEAL_SECRET.key}"
}
`;

export const TRANSIT = `
# Its token is in the environment.
seal "transit" {
  address    = "${KEY_SERVER.address}"
  mount_path = "${KEY_SERVER.mount}/"
  key_name   = "${KEY_SERVER.key}"
}
`;

/**
 * For each kind of auto-unseal, the Helm values that pass the key or token from the seal Secret to the
 * server.
 */
export const SEAL_NEEDS = {
  static: {
    volumes: [{ name: "seal", secret: { secretName: SEAL_SECRET.name } }],
    volumeMounts: [{ name: "seal", mountPath: SEAL_FOLDER, readOnly: true }],
  },
  transit: {
    extraSecretEnvironmentVars: [
      { envName: SEAL_VARIABLE, secretName: SEAL_SECRET.name, secretKey: SEAL_SECRET.token },
    ],
  },
} as const;

/**
 * Adds the given seal and unseal hook to the Helm values in the text of the HelmRelease file, as a user
 * would.
 */
export function withSeal(text: string, opening: UnsealSetup): string {
  const { seal = ONE_KEY } = opening;
  const hook = hookOf(opening);
  const document = parseDocument(text);
  if (hook === "once") document.setIn([...SERVER, "postStart", 2], `sleep 5\n${unsealOnce(1)}`);
  if (hook === "none") removeHook(document);
  else if (seal.shares > 1) giveShares(document, shareKeys(seal).slice(0, seal.threshold));
  if (seal.kind === "static" || seal.kind === "transit") {
    addStanza(document, seal.kind === "static" ? STATIC : TRANSIT);
    for (const [list, items] of Object.entries(SEAL_NEEDS[seal.kind])) add(document, list, items);
  }
  return document.toString({ lineWidth: 0 });
}

/** Removes the postStart hook, and also the mount of the key Secret, which only the hook uses. */
function removeHook(document: Document): void {
  document.deleteIn([...SERVER, "postStart"]);
  for (const name of ["volumes", "volumeMounts"]) {
    const list = document.getIn([...SERVER, name]) as YAMLSeq<YAMLMap>;
    list.items = list.items.filter((item) => item.get("name") !== "unseal-keys");
    list.commentBefore = null;
  }
}

/** Changes the postStart hook to submit each of these key shares instead of the single unseal key. */
function giveShares(document: Document, [first, ...others]: readonly string[]): void {
  const hook = String(document.getIn([...SERVER, "postStart", 2]));
  const several = hook
    .replace(/\/unseal-key$/m, `/${first}`)
    .replace(/^( *bao write .*)"\$key"(.*)$/m, (line: string, start: string, end: string) =>
      [line, ...others.map((name) => `${start}${KEYS_FOLDER}/${name}${end}`)].join("\n"),
    );
  document.setIn([...SERVER, "postStart", 2], several);
}

function addStanza(document: Document, stanza: string): void {
  document.setIn(CONFIG, `${String(document.getIn(CONFIG))}${stanza}`);
}

function add(document: Document, list: string, items: readonly object[]): void {
  const existing = document.getIn([...SERVER, list]) as YAMLSeq | undefined;
  if (existing === undefined) document.setIn([...SERVER, list], document.createNode(items));
  else for (const item of items) existing.add(document.createNode(item));
}
