import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { chmodSync, existsSync, readdirSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { ignoreFolder, ignoreInput, ignoreOutput } from "../../../components/local/gitIgnore";
import { GitFolder } from "./gitFolder";
import { keepEnvironment } from "../../support/keptEnvironment";

const NAMES = ["key", "#a", "!b", "c*", "d?", "[e]", "f\\g", " h ", ":(i)", "-j", "ü'$k", "l\nm"];
const SUFFIXES = [
  "",
  ".partial",
  ".unproved",
  ".unproved.new.partial",
  ".before-1",
  ".final-2.partial",
  ".s-kept-3",
  ".s-init-4",
];

describe("the rules that keep a file out of Git", () => {
  keepEnvironment("PATH", "HOME");
  let folder: GitFolder;
  beforeEach(() => void (folder = new GitFolder()));
  const trackRules = (text: string): void => {
    folder.put(".gitignore", text);
    folder.commit();
  };

  for (const [when, prepare] of Object.entries({
    "before git init": (): void => undefined,
    "in a repository": () => folder.commit(),
    "beside a tracked .gitignore": () => trackRules("other"),
    "in a linked worktree": () => {
      trackRules("other");
      const linked = new GitFolder();
      folder.git("worktree", "add", "--quiet", linked.path);
      folder = linked;
    },
  }))
    it(`cover a file of any name and its drafts, and no other file, ${when}`, () => {
      prepare();
      for (const name of NAMES) assert.deepEqual(ignoreOutput(folder.at(`new [1]/${name}`)), []);
      for (const name of NAMES)
        for (const file of [...SUFFIXES.map((suffix) => name + suffix), `.${name}.openbao-land`])
          folder.put(`new [1]/${file}`);
      const others = ["key", ...["cc", "dd", "e", "key.yaml"].map((name) => `new [1]/${name}`)];
      for (const name of others) folder.put(name);
      assert.deepEqual(folder.added(), others);
    });

  it("are added once, and keep a last line that has no line end", () => {
    const rules = folder.put(".gitignore", "other");
    folder.put("other");
    ignoreInput(folder.put("key"));
    const first = readFileSync(rules, "utf8");
    ignoreInput(folder.at("key"));
    assert.equal(readFileSync(rules, "utf8"), first);
    assert.deepEqual(folder.added(), [".gitignore"]);
  });

  it("override an exception, and change a tracked .gitignore only if nothing else does that", () => {
    trackRules("/a.json\n!*.json\n");
    assert.deepEqual(ignoreInput(folder.put("keys/a.json")), []);
    assert.deepEqual(folder.added(), []);
    assert.match(ignoreInput(folder.put("a.json")).join(), /Commit that change/);
    assert.deepEqual(folder.added(), [".gitignore"]);
  });

  it("outlast a move of the folder, and a stash of its .gitignore", () => {
    folder.commit();
    folder.put(".gitignore");
    for (const name of ["key", "old/key"]) ignoreInput(folder.put(name));
    renameSync(folder.at("old"), folder.at("new"));
    folder.git("stash", "--include-untracked");
    assert.deepEqual(folder.added(), []);
    assert.ok(existsSync(folder.at("key")));
  });

  it("cover the target of a link", () => {
    const link = new GitFolder().at("link");
    symlinkSync(folder.put("key"), link);
    ignoreInput(link);
    assert.deepEqual(folder.added(), []);
  });

  it("need no git command", () => {
    folder.commit();
    const path = process.env["PATH"];
    process.env["PATH"] = folder.at("nothing");
    assert.deepEqual(ignoreInput(folder.put("key")), []);
    process.env["PATH"] = path;
    assert.deepEqual(folder.added(), []);
  });

  it("leave a read-only folder alone", () => {
    const token = folder.put("token");
    chmodSync(folder.path, 0o555);
    const isRoot = process.geteuid?.() === 0;
    if (isRoot) process.seteuid?.(65_534);
    try {
      assert.deepEqual(ignoreInput(token), []);
    } finally {
      if (isRoot) process.seteuid?.(0);
      chmodSync(folder.path, 0o700);
    }
    assert.deepEqual(readdirSync(folder.path), ["token"]);
  });

  it("cover a file whose .gitignore cannot be written, and are not written through a link", () => {
    symlinkSync(folder.put("rules"), folder.at(".gitignore"));
    folder.git("init", "--quiet");
    assert.deepEqual(ignoreInput(folder.put("key")), []);
    assert.equal(readFileSync(folder.at("rules"), "utf8"), "text\n");
    assert.deepEqual(folder.added(), [".gitignore", "rules"]);
  });

  it("are not written for a folder, for a missing input, or into a home folder without a repository", () => {
    folder.put("k8s/a.yaml");
    ignoreOutput(folder.at("k8s"));
    ignoreInput(folder.at("a-token-in-place-of-a-path"));
    process.env["HOME"] = folder.path;
    ignoreInput(folder.put(".vault-token"));
    assert.deepEqual(readdirSync(folder.path), [".vault-token", "k8s"]);
  });

  it("come with a command that ends the tracking of a file or folder, and keeps it on the disk", () => {
    const files = [...NAMES, "key.before-1", "state/stacks/prod.json", "cc"].map((name) => folder.put(name));
    folder.commit();
    const warn = (): string[] => [
      ...NAMES.flatMap((name) => ignoreOutput(folder.at(name))),
      ...ignoreFolder(folder.at("state")),
    ];
    for (const warning of warn()) execSync(/ {2}(git .*)\nIf/s.exec(warning)![1]!);
    folder.commit();
    assert.equal(folder.git("ls-files"), "cc\n");
    assert.deepEqual(warn(), []);
    assert.ok(files.every((file) => existsSync(file)));
  });
});
