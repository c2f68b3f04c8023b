// The client's use of identity tokens. ../../claims/identityTokenClaim.ts judges the checks that it logs.
import { bodyOf } from "./caller.ts";
import { reachLeader, type Connection } from "./leader.ts";

/** What a leader has answered in one round. It contains no token. */
export interface IdentityCheck {
  readonly leader: string;
  readonly startMs: number;
  readonly endMs: number;
  /** Whether the leader has accepted the first token that the client got. */
  readonly isAccepted: boolean;
  /** The field `iss` of a token that the leader has just issued. */
  readonly issuer: string;
}

/** Keeps its first identity token in memory, and has the leader validate it in each round. */
export class IdentityTokenHolder {
  private first: string | undefined;
  private readonly server: Connection;
  private readonly role: string;
  private readonly print: (check: IdentityCheck) => void;

  /** @param role the name of a role below identity/oidc/role */
  constructor(server: Connection, role: string, print: (check: IdentityCheck) => void) {
    this.server = server;
    this.role = role;
    this.print = print;
  }

  /** Logs nothing if a request fails, because that says nothing about the token. */
  async runRound(): Promise<void> {
    const { server, role } = this;
    const startMs = Date.now();
    const leader = await reachLeader(server);
    if (leader === undefined) return;
    const { data } = bodyOf<{ data: { token: string } }>(
      await server.call("GET", `/v1/identity/oidc/token/${role}`),
    );
    if (data === undefined) return;
    this.first ??= data.token;
    const { active } = bodyOf<{ active: boolean }>(
      await server.call("POST", "/v1/identity/oidc/introspect", JSON.stringify({ token: this.first })),
    );
    if (active === undefined) return;
    this.print({ leader, startMs, endMs: Date.now(), isAccepted: active, issuer: issuerOf(data.token) });
  }
}

function issuerOf(token: string): string {
  const [, payload = ""] = token.split(".");
  return (JSON.parse(Buffer.from(payload, "base64url").toString("utf8")) as { iss: string }).iss;
}
