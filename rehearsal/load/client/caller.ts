import { lookup } from "node:dns/promises";
import { connect, type Socket } from "node:net";
import { connect as connectTls, type SecureContext } from "node:tls";

const ADDRESS_LIFETIME_MS = 5_000;
/** A Service without an endpoint may give no sign. Connections that went on trying would all come at once after an outage. */
const CONNECT_MS = 500;
const MAX_ANSWER = 64 * 1024;

/** What came of one call. */
export interface Answer {
  /** HTTP status; 0 when no answer came. */
  readonly code: number;
  readonly body: string;
  /** A word for what went wrong: dns, refused, timeout, cut or status. */
  readonly why?: string;
  /** HOST:PORT of the server to which a standby sends the client. */
  readonly redirect?: string;
}

export interface CallerOptions {
  readonly token: string;
  readonly timeoutMs: number;
  /** Has the CA of the server's certificate; absent for a listener without TLS. */
  readonly trust?: SecureContext | undefined;
}

/** Makes HTTP calls, each on a connection of its own: what a kept connection would hide is part of the outage. */
export class Caller {
  private readonly host: string;
  private readonly port: number;
  private resolved: string | undefined;
  private resolving: Promise<void> | undefined;
  private resolvedAt = 0;
  private session: Buffer | undefined;

  /** @param address HOST:PORT */
  constructor(
    readonly address: string,
    private readonly options: CallerOptions,
  ) {
    const [host = "", port] = address.split(":");
    this.host = host;
    this.port = Number(port);
  }

  call(method: string, path: string, body = ""): Promise<Answer> {
    const { token, timeoutMs } = this.options;
    // HTTP/1.0: the answer ends with the connection and is never chunked.
    const request =
      `${method} ${path} HTTP/1.0\r\nHost: ${this.address}\r\nX-Vault-Token: ${token}\r\nX-Vault-Request: true\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
    return new Promise((resolve) => {
      let socket: Socket | undefined;
      let connecting: NodeJS.Timeout | undefined;
      let isOver = false;
      let text = "";
      const end = (answer: Answer) => {
        isOver = true;
        clearTimeout(bound);
        clearTimeout(connecting);
        socket?.destroy();
        resolve(answer);
      };
      const fail = (why: string) => end({ code: 0, body: "", why });
      const bound = setTimeout(() => fail(socket === undefined ? "dns" : "timeout"), timeoutMs);
      void this.resolve().then((host) => {
        if (host === undefined || isOver) return fail("dns");
        socket = this.open(host).setEncoding("latin1");
        // After the events of this turn: on a busy machine the timer may be seen before the connection.
        connecting = setTimeout(
          () => setImmediate(() => socket?.connecting === true && fail("timeout")),
          CONNECT_MS,
        );
        socket.on("data", (chunk: string) => (text = (text + chunk).slice(0, MAX_ANSWER)));
        socket.on("end", () => end(answerOf(text)));
        socket.on("error", ({ code }: NodeJS.ErrnoException) =>
          fail(code === "ECONNREFUSED" ? "refused" : "cut"),
        );
        socket.write(request);
      });
    });
  }

  private open(host: string): Socket {
    const { trust } = this.options;
    const { port, host: servername, session } = this;
    if (trust === undefined) return connect(port, host);
    // A resumed session spares both sides the certificate's work, many times a second.
    const socket = connectTls({ host, port, servername, secureContext: trust, session });
    return socket.on("session", (next: Buffer) => (this.session = next));
  }

  /** A Service's address does not change while it exists, so a call waits only for the first lookup. */
  private async resolve(): Promise<string | undefined> {
    if (this.resolved === undefined || Date.now() - this.resolvedAt > ADDRESS_LIFETIME_MS) {
      this.resolving ??= lookup(this.host, { family: 4 })
        .then(({ address }) => void (this.resolved = address))
        .catch(() => undefined)
        .finally(() => {
          this.resolvedAt = Date.now();
          this.resolving = undefined;
        });
    }
    if (this.resolved === undefined) await this.resolving;
    return this.resolved;
  }
}

function answerOf(text: string): Answer {
  const code = Number(/^HTTP\/1\.\d (\d{3})/.exec(text)?.[1]);
  const headEnd = text.indexOf("\r\n\r\n");
  if (Number.isNaN(code) || headEnd < 0) return { code: 0, body: "", why: "cut" };
  const redirect =
    code === 307 ? /^location: https?:\/\/([^/\r]+)/im.exec(text.slice(0, headEnd))?.[1] : undefined;
  return {
    code,
    body: text.slice(headEnd + 4),
    ...(code !== 200 && { why: "status" }),
    ...(redirect !== undefined && { redirect }),
  };
}
