// If Pulumi has no valid login and finds a variable of certain editors and coding tools, any of its commands creates a
// temporary account in Pulumi Cloud without asking. The stack would then be stored there. Pulumi has no switch for that.

/** The variables of Pulumi 3.259's sdk/go/common/util/agentdetect/agentdetect.go. */
export const SIGN_UP_VARIABLES: readonly string[] = [
  "AI_AGENT",
  "ANTIGRAVITY_AGENT",
  "AUGMENT_AGENT",
  "GEMINI_CLI",
  "GOOSE_PROVIDER",
  "REPL_ID",
  "CLAUDECODE",
  "CLAUDE_CODE",
  "CLAUDE_CODE_IS_COWORK",
  "CODEX_CI",
  "CODEX_SANDBOX",
  "CODEX_THREAD_ID",
  "COPILOT_ALLOW_ALL",
  "COPILOT_GITHUB_TOKEN",
  "COPILOT_MODEL",
  "CURSOR_AGENT",
  "CURSOR_TRACE_ID",
  "OPENCODE",
  "OPENCODE_CALLER",
  "OPENCODE_CLIENT",
];

/** Returns the variables to lay over the environment of each Pulumi process. Pulumi treats an empty one as unset. */
export function noSignUpEnv(): Record<string, string> {
  return Object.fromEntries(
    SIGN_UP_VARIABLES.filter((name) => name in process.env).map((name) => [name, ""]),
  );
}
