import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";

function message(type: string, body: Buffer | string = ""): Buffer {
  const head = Buffer.from(`${type}\0\0\0\0`);
  head.writeInt32BE(Buffer.byteLength(body) + 4, 1);
  return Buffer.concat([head, Buffer.from(body)]);
}

const READY = message("Z", "I");
const DONE = message("C", "OK\0");

const ASK_FOR_PASSWORD = message("R", Buffer.from([0, 0, 0, 3]));
const WRONG_PASSWORD = message("E", "SFATAL\0C28P01\0Mpassword authentication failed\0\0");

/** Speaks enough of PostgreSQL's protocol, on loopback, for OpenBao's engine. It stores nothing but passwords. */
export class FakePostgres {
  connections = 0;
  readonly statements: string[] = [];
  /** The password of each role. Every login is treated as a login of the role `bao`. */
  readonly passwords = new Map([["bao", "bao"]]);
  /** The answer to a COMMIT waits for this function. */
  beforeCommitReply: () => Promise<unknown> = () => Promise.resolve();
  private readonly server = createServer((socket) => this.serve(socket));

  async start(): Promise<string> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    const { port } = this.server.address() as AddressInfo;
    return `postgresql://bao:bao@127.0.0.1:${port}/shop?sslmode=disable`;
  }

  stop(): void {
    this.server.close();
  }

  private serve(socket: Socket): void {
    this.connections++;
    let rest = Buffer.alloc(0);
    // The first message has no type.
    let head = 0;
    socket.on("error", () => undefined);
    socket.on("data", (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= head + 4 && rest.length >= head + rest.readInt32BE(head)) {
        const end = head + rest.readInt32BE(head);
        const texts = rest.toString("utf8", head + 4, end).split("\0");
        const reply = Buffer.concat(this.answer(rest.toString("utf8", 0, head), texts));
        if (texts[0] === "commit") void this.beforeCommitReply().then(() => socket.write(reply));
        else socket.write(reply);
        [rest, head] = [rest.subarray(end), 1];
      }
    });
  }

  private execute(statement: string): void {
    this.statements.push(statement);
    const change = /^ALTER ROLE "(.+)" WITH PASSWORD '(.+)'/.exec(statement.trim());
    if (change !== null) this.passwords.set(change[1]!, change[2]!);
  }

  private answer(type: string, [first = "", second = ""]: string[]): Buffer[] {
    if (type === "Q" || type === "P") this.execute(type === "Q" ? first : second);
    // The statement has either no parameter, or one parameter of type text.
    const parameters = Buffer.from(this.statements.at(-1)?.includes("$1") ? [0, 1, 0, 0, 0, 25] : [0, 0]);
    const answers: Record<string, Buffer[]> = {
      "": [ASK_FOR_PASSWORD],
      p: first === this.passwords.get("bao") ? [message("R", Buffer.alloc(4)), READY] : [WRONG_PASSWORD],
      Q: [DONE, READY],
      P: [message("1")],
      B: [message("2")],
      C: [message("3")],
      D: [...(first.startsWith("S") ? [message("t", parameters)] : []), message("n")],
      E: [DONE],
      S: [READY],
    };
    return answers[type] ?? [];
  }
}
