// Hides the developer's Git settings from the unit tests. An identity, a signing key or a hook would change their results,
// and inside a Git hook, GIT_DIR would point their commands at this repository.
import { isolatedGitEnv, replaceEnv } from "../../rehearsal/tools/isolatedGit.ts";

replaceEnv(isolatedGitEnv());
