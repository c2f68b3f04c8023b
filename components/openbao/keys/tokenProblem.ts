// Recognises a token that is missing or that OpenBao rejects, and says how to supply another one.
import { docsPath } from "../../config/commands.ts";
import { askToSet, type RemedyPart } from "../../config/remedy.ts";
import { TokenRefused } from "../inventory/inventoryReader.ts";
import { UnexpectedReply } from "../openBaoStatus.ts";
import { NoKey } from "./keySecret.ts";

/** Thrown when none of the configured places has a token. */
export class NoToken extends NoKey {}

/** Returns what is wrong with the token if that has caused `error`, and undefined for any other error. */
export function tokenProblem(error: unknown): string | undefined {
  if (error instanceof NoToken) return error.message;
  const isRejected =
    error instanceof TokenRefused || (error instanceof UnexpectedReply && error.status === 403);
  return isRejected
    ? "OpenBao has rejected the token (HTTP 403). It has expired, is unknown to this store, or lacks a permission"
    : undefined;
}

export function supplyToken({
  tokenFile,
}: {
  readonly tokenFile?: string | undefined;
}): readonly RemedyPart[] {
  const logIn = `Log in to OpenBao, and save a token with the permissions in ${docsPath("security.md#the-token")}`;
  return tokenFile === undefined
    ? [`${logIn} to a file.`, ...askToSet("tokenFile", "the path of that file")]
    : [`${logIn} to the file ${tokenFile}.`];
}
