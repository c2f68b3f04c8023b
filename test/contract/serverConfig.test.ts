// Tests how the real OpenBao judges a server config in jobs/tryConfig.sh.
import assert from "node:assert/strict";
import { join } from "node:path";
import { dryStartConfig } from "../../components/openbao/config/loopbackConfig.ts";
import { JobScript, type ScriptRun } from "../support/jobScripts/jobScript.ts";
import { baoBinary, ensureBao, isBaoSince } from "../support/realServer/baoBinary.ts";

const EXIT_CONFIG_REFUSED = 25;

const raft = (more = ""): string => `storage "raft" {\n  path = "/none"\n  ${more}\n}\n`;
const TLS = 'listener "tcp" {\n  tls_cert_file = "/none/tls.crt"\n  tls_key_file = "/none/tls.key"\n}\n';

function judge(config: string, started = config, hasFiles = true): ScriptRun {
  const job = new JobScript("configTrial.sh");
  const dryStart = dryStartConfig(started, () => hasFiles).replace("/scratch", join(job.dir, "work"));
  return job.run(`exec "${baoBinary()}" "$@"`, { "config-0.hcl": config, "dry-start.json": dryStart });
}

describe("the trial of a server config with the real OpenBao", function () {
  this.timeout(60_000);
  before(ensureBao);

  for (const [title, config] of Object.entries({
    "an unknown setting": `${raft('performance_multiplier = 1\n  max_entry_size = "2097152"')}unknown = true\n`,
    JSON: '\n{"storage": {"raft": {"path": "/none"}}}',
    "a transit seal whose server cannot be reached": `${raft()}seal "transit" {\n  address = "http://127.0.0.1:1"\n  token = "env://NONE"\n}\n`,
    "a TLS certificate file that only the real pod has": raft() + TLS,
    "a network interface that only the real pod has": `${raft()}api_addr = "{{ GetInterfaceIP \`none0\` }}"\n`,
  }))
    it(`accepts ${title}`, () => assert.deepEqual(judge(config, config, false).result, { accepted: true }));

  it("refuses a setting that is given twice, and names it, but only on OpenBao 2.4 (F114)", () => {
    const { code, result } = judge(`disable_mlock = true\ndisable_mlock = true\n${raft()}`);
    if (isBaoSince("2.5")) return assert.deepEqual(result, { accepted: true });
    assert.match(String(result["said"]), /^The argument disable_mlock at 2:1 was already set.*once$/);
    assert.equal(code, EXIT_CONFIG_REFUSED);
  });

  for (const [config, reason] of [
    [raft() + TLS, /tls\.crt: no such file/],
    [raft('max_entry_size = "large"'), /storage of type raft/],
    [`${raft()}log_level = "loud"\n`, /log level/],
  ] as const)
    it(`refuses a faulty config with a message that matches ${reason.source} (F114)`, () => {
      const { code, result } = judge(config);
      assert.match(String(result["said"]), reason);
      assert.equal(code, EXIT_CONFIG_REFUSED);
    });

  for (const config of [
    "token = hunter2\n",
    'token "hunter2"\n',
    'max_lease_ttl = "hunter2"\n',
    'ui = "hunter2"\n',
  ])
    it(`refuses the faulty line ${config.trim()} without printing its value`, () => {
      const { code, output } = judge(config, "");
      assert.equal(code, EXIT_CONFIG_REFUSED);
      assert.doesNotMatch(output, /hunter2/);
    });
});
