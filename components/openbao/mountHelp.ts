// Asks whether a mount works, with a help request. Every valid token may send one, and a plugin answers it without reading
// its data or calling other systems.
import { textsAt } from "../cluster/fields.ts";
import { OpenBaoUnreachable, type OpenBaoReply } from "./openBaoClient.ts";

/**
 * - `dead`: the server has the mount, but says that its plugin does not run.
 * - `gone`: a client has just removed or moved the mount.
 * - `unknown`: there was no answer, or one that says nothing about the mount, such as that of an election or a locked namespace.
 */
export type MountState = "works" | "dead" | "gone" | "unknown";

const ATTEMPTS = 2;
/** The server could not start the plugin when it loaded its mounts (HTTP 404). */
const NEVER_STARTED = /route entry found, but backend is nil/;
/** The plugin has crashed. The server starts it again for each request, and that has failed (HTTP 500). */
const CANNOT_RESTART =
  /error verifying checksum|error while validating the command path|checksums did not match|Unrecognized remote plugin message|fork\/exec /;
const NO_ROUTE = /route entry not found|is tainted/;

/** @param send sends a GET request with this query to the mount's own path */
export async function askMount(send: (query: string) => Promise<OpenBaoReply>): Promise<MountState> {
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const state = await send("?help=1").then(stateOf, (error: unknown) => {
      if (error instanceof OpenBaoUnreachable) return "unknown" as const;
      throw error;
    });
    if (state !== "unknown") return state;
  }
  return "unknown";
}

function stateOf({ status, body }: OpenBaoReply): MountState {
  const errors = textsAt(body, "errors").join(" ");
  if (status === 404 && NEVER_STARTED.test(errors)) return "dead";
  if (status === 500 && CANNOT_RESTART.test(errors)) return "dead";
  if (status === 404 && NO_ROUTE.test(errors)) return "gone";
  // A plugin that has no help says so itself, with 404 or 405.
  return [200, 404, 405].includes(status) ? "works" : "unknown";
}
