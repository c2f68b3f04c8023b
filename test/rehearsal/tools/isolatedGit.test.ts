import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { land } from "../../../components/checkout/landing.ts";
import { networkPolicyObject } from "../../../components/cluster/raftPolicyObjects.ts";
import { RAFT_POLICY_FILE } from "../../../rehearsal/source/platformFiles.ts";
import { withIsolatedGit } from "../../../rehearsal/tools/isolatedGit.ts";
import { LandingCheckout, putHook } from "../../support/fixtures/landingCheckout.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const SIGNING = "[commit]\ngpgsign = true\n[gpg]\nprogram = false\n";

/** Each function writes the user's files into `home`, and returns the user's variables. */
const SETTINGS: Record<string, (home: string) => NodeJS.ProcessEnv | void> = {
  "commit signing in ~/.gitconfig": (home) => writeFileSync(join(home, ".gitconfig"), SIGNING),
  "a hook in ~/.config/git/config": (home) => {
    putHook(home, "pre-commit", "exit 1");
    writeFileSync(join(home, ".config/git/config"), `[core]\nhooksPath = ${home}/hooks\n`);
  },
  "~/.config/git/ignore": (home) => writeFileSync(join(home, ".config/git/ignore"), "*.yaml\n"),
  "~/.config/git/attributes": (home) =>
    writeFileSync(join(home, ".config/git/attributes"), "*.yaml working-tree-encoding=UTF-16\n"),
  "the system-wide Git config": (home) => {
    writeFileSync(join(home, "system"), SIGNING);
    return { GIT_CONFIG_SYSTEM: join(home, "system") };
  },
  "Git config in environment variables": () => ({
    GIT_CONFIG_PARAMETERS: "'commit.gpgsign=true' 'gpg.program=false'",
  }),
  "an environment variable such as GIT_COMMITTER_DATE": () => ({ GIT_COMMITTER_DATE: "no date" }),
};

describe("stage land with the user's Git settings", () => {
  const original = { ...process.env };
  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in original)) delete process.env[name];
    Object.assign(process.env, original);
  });

  for (const [name, apply] of Object.entries(SETTINGS))
    it(`ignores ${name} in a rehearsal, but not in a real migration`, async () => {
      const [rehearsed, real] = [await LandingCheckout.make(), await LandingCheckout.make()];
      const objects = [networkPolicyObject({ namespace: "openbao", release: "openbao" }, ["Ingress"])];
      const networkPolicy = { file: RAFT_POLICY_FILE, objects };
      const home = tempFolder("home");
      mkdirSync(join(home, ".config/git"), { recursive: true });
      for (const key of Object.keys(process.env)) if (key.startsWith("GIT_")) delete process.env[key];
      Object.assign(process.env, { HOME: home, XDG_CONFIG_HOME: join(home, ".config") }, apply(home));

      const { changed } = await withIsolatedGit(() => land({ ...rehearsed.plan, networkPolicy }));
      assert.ok(changed.includes(RAFT_POLICY_FILE));
      await assert.rejects(land({ ...real.plan, networkPolicy }));
    });
});
