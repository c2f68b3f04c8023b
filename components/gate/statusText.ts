import wrapAnsi from "wrap-ansi";
import { clean } from "../cluster/text";
import type { Advice, ServerStatus, Status } from "./status";

const COLUMNS = 80;

/** Marks words that a terminal may colour. */
export type Paint = (tone: "good" | "bad", text: string) => string;
const PLAIN: Paint = (_, text) => text;

/** Sentences within 80 columns. Never a command: a line break would cut it in two. */
export function prose(text: string, indent = ""): string[] {
  return wrapAnsi(text, COLUMNS - indent.length)
    .split("\n")
    .map((line) => indent + line);
}

/** Context, namespace and release. */
export function targetLine({ context, namespace, release }: Status): string {
  return `${clean(context)} / ${namespace} / ${release}`;
}

/** The whole status. If clients are not served, it begins with that. */
export function statusLines(status: Status, paint = PLAIN): string[] {
  const { clients, run, waitsFor, next, wayBack } = status;
  const at = run?.step === undefined ? "" : ` at step ${run.step}`;
  const stages = status.stages.map(({ stage, state }) => {
    if (state === "to do") return stage;
    const word =
      state === "passed" ? paint("good", "ok") : state === "running" ? state : paint("bad", "INTERRUPTED");
    return `${stage} ${word}`;
  });
  const width = Math.max(0, ...status.servers.map(({ pod }) => pod.length));
  return [
    targetLine(status),
    ...prose(paint(clients.served === true ? "good" : "bad", clientsSentence(status))),
    ...(stages.length === 0 ? [] : ["", ...prose(stages.join("  "), "  ")]),
    ...status.servers.map((server) => `  ${server.pod.padEnd(width)}  ${serverWords(server, paint)}`),
    "",
    ...(run === undefined ? [] : prose(`A run of ${run.holder} is at work${at}.`)),
    ...[waitsFor, status.rehearsal, next, run === undefined ? wayBack : undefined].flatMap(adviceLines),
  ];
}

export function clientsSentence({ clients: { served, why, since }, takenAt }: Status): string {
  if (served === true) return "Clients are served.";
  if (served === null) return `It is not known whether clients are served: ${why}.`;
  if (since === undefined) return `Clients are NOT served: ${why}.`;
  const seconds = Math.max(0, Math.round((Date.parse(takenAt) - Date.parse(since)) / 1000));
  const age = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `Clients are NOT served, since ${clean(since.slice(11, 19))} UTC (${age}): ${why}.`;
}

/** Each command stands alone on its line. */
export function adviceLines(advice: Advice | undefined): string[] {
  if (advice === undefined) return [];
  const { text } = advice;
  const commands = advice.commands.map((command) => `  ${clean(command, 1000)}`);
  return [...(text.includes("kubectl ") ? [text] : prose(text)), ...commands];
}

function serverWords({ state, storage, version, seal, keyShares, why }: ServerStatus, paint: Paint): string {
  const isWell = state === "active" || state === "standby";
  const shares = keyShares && `${keyShares.given} of ${keyShares.needed} key shares`;
  const words = [
    storage,
    isWell ? state : paint("bad", state.toUpperCase()),
    shares ?? (seal && `seal ${seal}`),
  ];
  return [...words, version && `OpenBao ${version}`, why].filter(Boolean).join("  ");
}
