// Runs in a node's network namespace, and forwards each redirected connection to its original destination
// with a delay. It ends with its parent. Its arguments are the port to listen on, the original port, the
// delay in milliseconds, and the path of conntrack.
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
