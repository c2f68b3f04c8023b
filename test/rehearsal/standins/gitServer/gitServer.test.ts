import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import {
  startGitServer,
  type GitServer,
  cgiEnvironment,
  cgiHead,
} from "../../../../rehearsal/standins/gitServer/gitServer.ts";
import {
  hasBranch,
  serverModeOnMain,
  publish,
  squashMerge,
} from "../../../../rehearsal/flux/reviewedRepository.ts";
import { makePlatformCheckout } from "../../../../rehearsal/source/platformCheckout.ts";
import { HELM_RELEASE_FILE } from "../../../../rehearsal/source/platformFiles.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

describe("the rehearsal's Git server", () => {
  let dir: string;
  let server: GitServer;
  before(async () => {
    dir = tempFolder("git-server");
    await makePlatformCheckout(join(dir, "platform"));
    mkdirSync(join(dir, "charts"));
    writeFileSync(join(dir, "charts", "index.yaml"), "entries: {}\n");
    await publish(join(dir, "platform"), join(dir, "root", "platform.git"));
    server = await startGitServer(join(dir, "root"), join(dir, "charts"));
  });
  after(async () => {
    await server.stop();
  });

  // execFileSync would block the server, which runs in this same process.
  const git = (...args: string[]) =>
    promisify(execFile)("git", args, { env: { ...process.env, GIT_TERMINAL_PROMPT: "0" }, timeout: 30_000 });

  it("lets a client clone over smart HTTP", async () => {
    await git("clone", "--quiet", `${server.url}/platform.git`, join(dir, "clone"));
    assert.match(readFileSync(join(dir, "clone", HELM_RELEASE_FILE), "utf8"), /kind: HelmRelease/);
  });

  it("refuses a push", async () => {
    const pushed = git(
      "-C",
      join(dir, "platform"),
      "push",
      `${server.url}/platform.git`,
      "main:refs/heads/other",
    );
    await assert.rejects(pushed);
    assert.equal(await hasBranch(join(dir, "root", "platform.git"), "other"), false);
  });

  it("serves the files of the chart folder, and nothing outside it", async () => {
    const index = await fetch(`${server.url}/charts/index.yaml`);
    assert.equal(await index.text(), "entries: {}\n");
    assert.equal((await fetch(`${server.url}/charts/%2e%2e%2froot`)).status, 404);
    assert.equal((await fetch(`${server.url}/nothing.git/info/refs?service=git-upload-pack`)).status, 404);
  });
});

describe("the repository in which the rehearsal merges the landed branch", () => {
  let dir: string;
  beforeEach(() => (dir = tempFolder("reviewed")));

  it("has standalone mode on main before any merge, and the merge fails if no branch was pushed", async () => {
    const [checkout, bare] = [join(dir, "platform"), join(dir, "platform.git")];
    await makePlatformCheckout(checkout);
    await publish(checkout, bare);
    assert.equal(await serverModeOnMain(bare), "standalone");
    await assert.rejects(squashMerge(bare, "openbao-raft"));
  });
});

describe("the Git server's CGI interface to git http-backend", () => {
  it("passes the path, query, protocol and content length, but no user, so that pushes are refused", () => {
    const headers = { "git-protocol": "version=2", "content-type": "text/x", "content-length": "3" };
    const environment = cgiEnvironment(
      { method: "POST", url: "/p.git/git-upload-pack?a=b", headers },
      "/srv/of/it",
    );
    assert.equal(environment["PATH_INFO"], "/p.git/git-upload-pack");
    assert.equal(environment["QUERY_STRING"], "a=b");
    assert.equal(environment["GIT_PROTOCOL"], "version=2");
    assert.equal(environment["CONTENT_LENGTH"], "3");
    assert.equal(environment["REMOTE_USER"], undefined);
  });

  it("parses an answer's status, headers and binary body, assumes 200 without a status, and returns nothing for incomplete headers", () => {
    const answer = Buffer.concat([
      Buffer.from("Status: 404 Not Found\r\nX-A: b: c\r\n\r\n"),
      Buffer.from([0, 255]),
    ]);
    assert.deepEqual(cgiHead(answer), { status: 404, headers: { "x-a": "b: c" }, bodyAt: answer.length - 2 });
    assert.equal(cgiHead(Buffer.from("X-A: b\n\n"))?.status, 200);
    assert.equal(cgiHead(Buffer.from("Status: 404 Not Found\r\nX-A")), undefined);
  });
});
