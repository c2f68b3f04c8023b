// Decides whether the server's readiness probe can keep clients away from a sealed server.
import type { V1PodSpec } from "@kubernetes/client-node";
import { at, listAt, textAt, textsAt } from "./fields.ts";
import { serverContainer } from "./serverContainer.ts";

const HEALTH_PATH = /^\/?v1\/sys\/health(?:\?(.*))?$/;
/** A parameter of sys/health that makes a sealed or uninitialised server answer with a code below 400. */
const ACCEPTS_SEALED = /^(?:sealedcode|uninitcode)=(?![45]\d\d$)/;
const SHELL = /^(?:\S*\/)?(?:ba|a|da)?sh -[a-z]*c /;
/** `bao status` with flags only, so that its exit code 2 for a sealed server is the result of the probe. */
const STATUS_COMMAND = /^(?:exec )?(?:[\w/]*\/)?(?:bao|vault) status(?: +-[\w=:/.-]+)*$/;

/**
 * Returns true if the readiness probe of the server container is known to fail while the server is sealed or
 * not initialised. The result is false for every probe that is not understood.
 */
export function readinessRejectsSealed(pod: V1PodSpec | undefined): boolean {
  const probe = at(serverContainer(listAt(pod, "containers")), "readinessProbe");
  const command = textsAt(probe, "exec", "command").join(" ");
  if (command !== "") return STATUS_COMMAND.test(command.replace(SHELL, "").trim());
  return (
    healthParameters(textAt(probe, "httpGet", "path"))?.every((one) => !ACCEPTS_SEALED.test(one)) === true
  );
}

/**
 * Returns a probe path that a sealed server fails and a standby passes. It keeps the other parameters of the
 * present path.
 */
export function pathRejectingSealed(path: string | undefined): string {
  const kept = (healthParameters(path) ?? []).filter((one) => !ACCEPTS_SEALED.test(one));
  const saysStandby = kept.some((one) => /^standby(?:ok|code)=/.test(one));
  return `/v1/sys/health?${[...(saysStandby ? [] : ["standbyok=true"]), ...kept].join("&")}`;
}

/** Returns the query parameters of a path of sys/health, or undefined for any other path. */
function healthParameters(path: string = ""): string[] | undefined {
  const match = HEALTH_PATH.exec(path);
  return match === null ? undefined : (match[1] ?? "").split("&").filter((one) => one !== "");
}

export function isHealthPath(path: string | undefined): boolean {
  return healthParameters(path) !== undefined;
}

/** What a liveness or startup probe has to accept. It is a part of the remedies for such a probe. */
export const ACCEPT_FOLLOWERS =
  "The probe has to pass on a server that is not initialised, on a sealed one, and on a standby. If it asks sys/health, set standbyok=true&sealedcode=204&uninitcode=204 in the query, and keep its other parameters.";

/**
 * Returns true if a standby fails this probe: the path is OpenBao's health endpoint, and no query parameter
 * makes a standby return success.
 */
export function failsStandby(path: string | undefined): boolean {
  return (
    path !== undefined &&
    /^\/?v1\/sys\/health\b/.test(path) &&
    !/[?&](?:standbyok(?!=(?:f|0))|standbycode=[23])/i.test(path)
  );
}
