import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { chmodSync, existsSync, readdirSync, readFileSync, renameSync, symlinkSync } from "node:fs";
import { ignoreFolder, ignoreInput, ignoreOutput } from "../../../components/local/gitIgnore.ts";
import { GitFolder } from "./gitFolder.ts";
import { keepEnvironment } from "../../support/keptEnvironment.ts";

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

describe("the ignore rules that keep a sensitive file out of Git", () => {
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
    it(`cover a file of any name and its temporary files, and no other file, ${when}`, () => {
      prepare();
      for (const name of NAMES) assert.deepEqual(ignoreOutput(folder.at(`new [1]/${name}`)), []);
      for (const name of NAMES)
        for (const file of [...SUFFIXES.map((suffix) => name + suffix), `.${name}.openbao-land`])
          folder.put(`new [1]/${file}`);
      const others = ["key", ...["cc", "dd", "e", "key.yaml"].map((name) => `new [1]/${name}`)];
      for (const name of others) folder.put(name);
      assert.deepEqual(folder.added(), others);
    });

  it("are added only once, and do not damage a last line that has no line break", () => {
    const rules = folder.put(".gitignore", "other");
    folder.put("other");
    ignoreInput(folder.put("key"));
    const first = readFileSync(rules, "utf8");
    ignoreInput(folder.at("key"));
    assert.equal(readFileSync(rules, "utf8"), first);
    assert.deepEqual(folder.added(), [".gitignore"]);
  });

  it("override a negated pattern, and change a tracked .gitignore only if there is no other way", () => {
    trackRules("/a.json\n!*.json\n");
    assert.deepEqual(ignoreInput(folder.put("keys/a.json")), []);
    assert.deepEqual(folder.added(), []);
    assert.match(ignoreInput(folder.put("a.json")).join(), /Commit that change/);
    assert.deepEqual(folder.added(), [".gitignore"]);
  });

  it("still apply after the folder is moved, or its .gitignore is stashed", () => {
    folder.commit();
    folder.put(".gitignore");
    for (const name of ["key", "old/key"]) ignoreInput(folder.put(name));
    renameSync(folder.at("old"), folder.at("new"));
    folder.git("stash", "--include-untracked");
    assert.deepEqual(folder.added(), []);
    assert.ok(existsSync(folder.at("key")));
  });

  it("cover the target of a symbolic link", () => {
    const link = new GitFolder().at("link");
    symlinkSync(folder.put("key"), link);
    ignoreInput(link);
    assert.deepEqual(folder.added(), []);
  });

  it("are written even if git is not installed", () => {
    folder.commit();
    const path = process.env["PATH"];
    process.env["PATH"] = folder.at("nothing");
    assert.deepEqual(ignoreInput(folder.put("key")), []);
    process.env["PATH"] = path;
    assert.deepEqual(folder.added(), []);
  });

  it("are not written into a read-only folder, and that is no error", () => {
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

  it("still cover a file if its .gitignore is a symbolic link, without writing through that link", () => {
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

  it("come with a command that untracks an already tracked file or folder, and keeps it on the disk", () => {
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
