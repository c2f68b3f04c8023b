import { isDeepStrictEqual } from "node:util";
import { clean } from "../../text/text.ts";
import { commandLine, docsPath, type Place } from "../../config/commands.ts";
import { remedyLines } from "../../config/remedy.ts";
import type { Advice } from "./advice.ts";
import { availabilitySentences } from "../availability/availability.ts";
import type { StaleReads } from "../availability/staleReads.ts";
import type { Diagnosis } from "../diagnosis/diagnosis.ts";
import { DUTIES_TITLE } from "./duties.ts";
import { taskLines } from "./openTasks.ts";
import { placeOf, type ServerStatus, type Status } from "./status.ts";
import { stepTitle } from "../../run/stepTitles.ts";
import { COLUMNS, prose, type Paint } from "../../text/prose.ts";

const PLAIN: Paint = (_, text) => text;

/** Returns the line that identifies the target: Kubernetes context, namespace and release. */
export function targetLine({ context, namespace, release }: Status): string {
  return `${clean(context)} / ${namespace} / ${release}`;
}

/**
 * Formats the whole status screen. It begins with the target and with whether OpenBao is available.
 * @param withNext false to leave out the next command
 */
export function statusLines(status: Status, paint = PLAIN, withNext = true): string[] {
  const { diagnosis, run, waitsFor, next, wayBack } = status;
  const place = placeOf(status, status);
  // A run in progress restarts and unseals the servers itself, so no remedy for that is shown then. Otherwise the
  // diagnosis's remedy already contains the unseal command, and replaces `waitsFor`.
  const hasRemedy = (run === undefined || diagnosis.failsSetup === true) && diagnosis.remedy.length > 0;
  const remedy = hasRemedy ? diagnosis.remedy : [];
  const advice = [
    hasRemedy ? undefined : waitsFor,
    status.missingIssuer,
    status.rehearsal,
    withNext ? next : undefined,
    run === undefined ? wayBack : undefined,
  ];
  const isRepeated = (one: Advice | undefined): boolean =>
    one === next &&
    next.commands.every((command) => remedy.some((part) => isDeepStrictEqual(part, command))) &&
    hasRemedy;
  const at = run?.step === undefined ? "" : ` at the step "${stepTitle(run.step)}"`;
  const stages = status.stages.map(({ stage, state }) => {
    if (state === "to do") return stage;
    const word =
      state === "passed"
        ? paint("good", "ok")
        : state === "running" || state === "waiting"
          ? state
          : paint("bad", state.toUpperCase());
    return `${stage} ${word}`;
  });
  const width = Math.max(0, ...status.servers.map(({ pod }) => pod.length));
  return [
    targetLine(status),
    ...prose(headline(status, paint)),
    ...(run === undefined ? warningLines(diagnosis) : []),
    ...(stages.length === 0 ? [] : prose(stages.join("  "), "  ")),
    ...status.servers.map((server) => `  ${server.pod.padEnd(width)}  ${describeServer(server, paint)}`),
    ...availabilityLines(status, place),
    ...staleReadsLines(status.staleReads, place),
    "",
    ...(run === undefined ? [] : prose(`A run by ${run.holder} is in progress${at}.`)),
    ...(status.unfinished ?? []).flatMap((sentence) => prose(sentence)),
    ...diagnosisLines({ ...diagnosis, remedy }, place),
    ...upgradeLines(status, place),
    ...advice.filter((one) => !isRepeated(one)).flatMap((one) => adviceLines(one, place)),
    ...deadRunLines(status, place),
    ...(diagnosis.served === false ? [`Help in an outage: ${docsPath("emergency.md")}`] : []),
  ];
}

/** The diagnosis leaves a sealed follower to the steps. Once all have joined and no run is active, it is a problem. */
function headline(status: Status, paint: Paint): string {
  const { diagnosis, availability, run, servers } = status;
  if (diagnosis.state !== "available") return paint("bad", clientsSentence(status));
  const sealed = servers.filter(({ state }) => state === "sealed").map(({ pod }) => pod);
  if (sealed.length === 0 || availability === undefined || run !== undefined)
    return paint("good", clientsSentence(status));
  const verb = sealed.length === 1 ? "is" : "are";
  return paint("bad", `OpenBao is available, but ${sealed.join(" and ")} ${verb} sealed.`);
}

/** A run, or anything that is wrong with the servers, is more urgent. */
function upgradeLines({ upgrade, diagnosis, run, waitsFor }: Status, place: Place): string[] {
  const isCalm =
    diagnosis.served === true && diagnosis.remedy.length === 0 && (run ?? waitsFor) === undefined;
  return upgrade === undefined || !isCalm ? [] : [...taskLines([upgrade], place).slice(1), ""];
}

/** The Lease outlives a run that has died, and a server that only lacks its key should not wait for that. */
function deadRunLines({ run, diagnosis }: Status, place: Place): string[] {
  if (run === undefined || diagnosis.needsNoRun !== true || diagnosis.acceptsKey !== true) return [];
  const evidence = ["If that run has died, you can end the outage without it."];
  return diagnosisLines({ ...diagnosis, evidence }, place);
}

function availabilityLines({ availability }: Status, place: Place): string[] {
  if (availability === undefined) return [];
  const parts = [...availabilitySentences(availability), ...(availability.fix ?? [])];
  return remedyLines(parts, place, prose).map((line) => clean(line, 1000));
}

export function staleReadsLines(
  staleReads: Omit<StaleReads, "affectsClients"> | undefined,
  place: Place,
): string[] {
  if (staleReads === undefined) return [];
  const lines = remedyLines([staleReads.effect, ...staleReads.fix], place, prose);
  return ["", ...lines.map((line) => clean(line, 1000))];
}

/** Formats what the user must do after stage land as a numbered list. */
export function dutyLines(duties: readonly Advice[], place: Place): string[] {
  const numbered = duties.map((one, at) => ({ ...one, text: `${at + 1}. ${one.text}` }));
  return [`${DUTIES_TITLE}:`, ...numbered.flatMap((one) => adviceLines(one, place))];
}

export function warningLines({ warning }: Diagnosis, columns = COLUMNS): string[] {
  return warning === undefined ? [] : prose(warning, "", columns);
}

/**
 * Formats the supporting observations and the remedy of a diagnosis. The cause is printed by
 * `clientsSentence`.
 */
export function diagnosisLines({ evidence, remedy }: Diagnosis, place: Place): string[] {
  return [
    ...evidence.flatMap((sentence) => prose(clean(sentence, 1000))),
    ...remedyLines(remedy, place, (sentence) => prose(clean(sentence, 1000))).map((line) =>
      clean(line, 1000),
    ),
  ];
}

/**
 * Returns the sentence that says whether OpenBao is available.
 * @param withCause false if the caller prints the cause separately, as a finding
 */
export function clientsSentence(
  { diagnosis, takenAt }: Pick<Status, "diagnosis" | "takenAt">,
  withCause = true,
): string {
  const { state, served, cause, since } = diagnosis;
  const end = withCause && state !== "available" ? `: ${clean(cause, 1000)}.` : ".";
  if (served === true)
    return state === "available"
      ? "OpenBao is available."
      : `OpenBao is available, but there is a problem${end}`;
  if (served === null) return `It is not known whether OpenBao is available${end}`;
  if (since === undefined) return `OpenBao is NOT available${end}`;
  const seconds = Math.max(0, Math.round((Date.parse(takenAt) - Date.parse(since)) / 1000));
  const age = seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
  return `OpenBao is NOT available, since ${clean(since.slice(11, 19))} UTC (${age})${end}`;
}

/** Formats advice as its text followed by its commands, each command on a line of its own. */
export function adviceLines(advice: Advice | undefined, place: Place): string[] {
  if (advice === undefined) return [];
  return [
    ...prose(advice.text),
    ...advice.commands.map((one) => `  ${clean(commandLine(one, place), 1000)}`),
  ];
}

function describeServer(
  { state, storage, version, seal, keyShares, why }: ServerStatus,
  paint: Paint,
): string {
  const isWell = state === "active" || state === "standby";
  const shares = keyShares && `${keyShares.given} of ${keyShares.needed} key shares`;
  const words = [
    storage,
    isWell ? state : paint("bad", state.toUpperCase()),
    shares ?? (seal && `seal ${seal}`),
  ];
  // The reason for a missing answer is left out here, because the diagnosis explains it.
  return [...words, version && `OpenBao ${version}`, state === "not running" && why]
    .filter(Boolean)
    .join("  ");
}
