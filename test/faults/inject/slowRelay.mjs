// Runs in a node's network: hands on each connection that was redirected to it, every byte late, to where it was meant to go.
// It ends with whoever started it. Arguments: the port to listen on, the port that was meant, milliseconds, conntrack.
import { execFile } from "node:child_process";
import { connect, createServer } from "node:net";

const [own, meant, delay, conntrack] = process.argv.slice(2);
process.stdin.resume().on("end", () => process.exit());

createServer((socket) => {
  const from = ["--orig-src", socket.remoteAddress, "--orig-port-src", String(socket.remotePort)];
  execFile(conntrack, ["-L", "-p", "tcp", ...from], (_error, found) => {
    const host = new RegExp(`dst=(\\S+) sport=\\d+ dport=${meant}\\b`).exec(found)?.[1];
    if (host === undefined) return void socket.destroy();
    const target = connect(Number(meant), host);
    handOn(socket, target);
    handOn(target, socket);
  });
})
  .on("listening", () => process.stdout.write("ready\n"))
  .listen(Number(own), "0.0.0.0");

function handOn(from, to) {
  const late = (deed) => () => void setTimeout(deed, Number(delay));
  from.on("data", (chunk) => late(() => to.write(chunk))());
  from.on(
    "end",
    late(() => to.end()),
  );
  from.on("error", () => to.destroy());
}
