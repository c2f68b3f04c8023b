// Recognises from a container's image and script whether it unseals or initialises OpenBao, or takes snapshots.
import { takesSnapshot } from "./readJobs.ts";

/** What a container runs. The text may contain a key, so it must not be kept or printed. */
export interface Script {
  readonly image: string;
  /** The command line, followed by the mounted files that it names, without comments. */
  readonly text: string;
}

/** Matches a call that sends a key share, with the CLI, the HTTP API or a client library. */
export const UNSEAL_CALL = /\b(?:operator\s+|sys\/)unseal\b|\bsubmit_unseal_keys?\b|\.[uU]nseal\(/;

/** Returns true for a ready-made unsealer, such as vault-unseal, vault-autounseal, vault-init or bank-vaults. */
export function isUnsealTool({ image, text }: Script): boolean {
  const name = imageName(image);
  return /unseal|^(?:vault|openbao)-init$/.test(name) || (name === "bank-vaults" && /\bunseal\b/.test(text));
}

export function unseals(script: Script): boolean {
  return isUnsealTool(script) || UNSEAL_CALL.test(withoutMessages(script.text));
}

export function initialises(script: Script): boolean {
  const text = withoutMessages(script.text);
  // Each command is tested separately, so that a question for the status does not hide a real init next to it.
  const commands = text.split(/[\n;&|]|(?=\boperator\s)/);
  return (
    /^(?:vault|openbao)-init\b/.test(imageName(script.image)) ||
    /\b(?:secret|recovery)_shares\b|\bsys\.initialize\(|\bunseal\b.*\s--init\b(?!=false)/.test(text) ||
    /^\S*\/vault-init(?=\s|$)/.test(text) ||
    commands.some((one) => /^operator\s+init\b|\bsys\/init\b/.test(one) && !onlyAsks(one))
  );
}

/** Returns true for a script that saves a Raft snapshot, or for a ready-made agent such as the chart's. */
export function savesSnapshots({ image, text }: Script): boolean {
  return (
    (/(?:snapshot|backup)-agent$/.test(imageName(image)) && /bao|vault|raft/.test(image)) ||
    takesSnapshot(withoutMessages(text))
  );
}

function onlyAsks(command: string): boolean {
  if (command.startsWith("operator")) return /\s--?status(?:=true)?(?![\w=-])/.test(command);
  const writes = /(?:\b|X)(?:put|post)\b|\s(?:-[a-z]*d|--data|--json)\b/i.test(command);
  return /\b(?:curl|wget|get|read)\b/.test(command) && !writes;
}

/** Removes what runs nothing: messages such as `echo "Run bao operator unseal"`, and the paths of a policy. */
function withoutMessages(text: string): string {
  return text
    .replace(
      /\b(?:echo|printf) (?:"(?:[^"`$\n]|\$(?!\())*"|'[^'\n]*'|[^"'`(;&|>\n])*(?=$|;|&&|\|\||>&2)/gm,
      "",
    )
    .replace(/\bpath +\\?"[^"\n]*"/g, "");
}

function imageName(image: string): string {
  return image.slice(image.lastIndexOf("/") + 1).replace(/[:@].*/, "");
}
