import { type Document, parseDocument, type YAMLMap, type YAMLSeq } from "yaml";
import { KEY_SERVER } from "../objects/names";
import { ONE_KEY, shareKeys, type Opening, hookOf } from "../options/seal";

/** Holds what auto-unseal needs: the static key, or the token for the key server. */
export const SEAL_SECRET = { name: "openbao-seal", key: "seal-key", token: "seal-token" };

/** Where users of a transit seal keep its token, as OpenBao's documentation asks. */
export const SEAL_VARIABLE = "VAULT_TRANSIT_SEAL_TOKEN";

const SERVER = ["spec", "values", "server"];
const CONFIG = [...SERVER, "standalone", "config"];
const KEYS_FOLDER = "/openbao/unseal";
const SEAL_FOLDER = "/openbao/seal";

/** A postStart hook that gives the key once, as soon as the server answers. @param everySeconds between two looks */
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

/** Helm values that bring each seal what it needs from its Secret. */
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

/** The text of the HelmRelease's file with that seal and that hook, as users set them in the chart's values. */
export function withSeal(text: string, opening: Opening): string {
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

/** The key Secret is mounted for the hook alone. */
function removeHook(document: Document): void {
  document.deleteIn([...SERVER, "postStart"]);
  for (const name of ["volumes", "volumeMounts"]) {
    const list = document.getIn([...SERVER, name]) as YAMLSeq<YAMLMap>;
    list.items = list.items.filter((item) => item.get("name") !== "unseal-keys");
    list.commentBefore = null;
  }
}

/** The hook gives each of these keys where it gave the only one. */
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
  const there = document.getIn([...SERVER, list]) as YAMLSeq | undefined;
  if (there === undefined) document.setIn([...SERVER, list], document.createNode(items));
  else for (const item of items) there.add(document.createNode(item));
}
