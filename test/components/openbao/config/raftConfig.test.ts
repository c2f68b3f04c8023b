import assert from "node:assert/strict";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";
import { joinTrust } from "../../../../components/openbao/config/retryJoin.ts";
import { tlsSchema } from "../../../../components/config/platformConfig.ts";

const OPTIONS = { release: "openbao", namespace: "openbao", replicas: 3 };

const STANDALONE = `ui = true
disable_mlock = true
# reached by the Service
listener "tcp" {
  tls_disable = 1
  address     = "[::]:8200" // all addresses
}
storage "file" {
  # on the PVC
  path = "/openbao/data"
}
audit "file" "file/" {
  options {
    file_path = "/openbao/audit/audit.log"
  }
}
`;

const RAFT = `ui = true
disable_mlock = true
# reached by the Service
listener "tcp" {
  tls_disable = 1
  address     = "[::]:8200" // all addresses
  cluster_address = "[::]:8201"
}
storage "raft" {
  # on the PVC
  path = "/openbao/data"
  retry_join {
    leader_api_addr = "http://openbao-0.openbao-internal:8200"
  }
  retry_join {
    leader_api_addr = "http://openbao-1.openbao-internal:8200"
  }
  retry_join {
    leader_api_addr = "http://openbao-2.openbao-internal:8200"
  }
}
audit "file" "file/" {
  options {
    file_path = "/openbao/audit/audit.log"
  }
}

service_registration "kubernetes" {}
disable_standby_reads = true
`;

const one = (source: string, more: object = {}): string =>
  raftConfig(source, { ...OPTIONS, replicas: 1, ...more }) as string;

describe("raftConfig", () => {
  it("turns the platform's standalone config into the Raft one and leaves every other byte alone", () => {
    assert.equal(raftConfig(STANDALONE, OPTIONS), RAFT);
  });

  it("keeps CRLF line ends", () => {
    const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
    assert.equal(raftConfig(crlf(STANDALONE), OPTIONS), crlf(RAFT));
  });

  it("expands one-line blocks to several lines when it adds to them", () => {
    const source =
      'listener "tcp" { tls_disable = true address = "POD_IP:8200" }\nbackend "file" { path = "/d" }';
    assert.equal(
      one(source),
      `listener "tcp" { tls_disable = true address = "POD_IP:8200"
  cluster_address = "POD_IP:8201"
}
backend "raft" { path = "/d"
  retry_join {
    leader_api_addr = "http://openbao-0.openbao-internal:8200"
  }
}

service_registration "kubernetes" {}
disable_standby_reads = true
`,
    );
  });

  it("uses the indentation of the block it extends", () => {
    const source = 'listener "tcp" {\n\ttls_disable = 1\n}\nstorage "file" {\n\tpath = "/d"\n}\n';
    const text = one(source);
    assert.ok(text.includes('\n\tcluster_address = "127.0.0.1:8201"\n}'));
    assert.ok(text.includes("\n\tretry_join {\n\t  leader_api_addr = "));
  });

  it("treats braces, quotes and block names in strings, comments and heredocs as plain text", () => {
    const hostile = `# storage "raft" {
/* } storage "consul" { " */
note = "} storage \\"x\\" { \\\\"
deep = "\${a:="x {y} "}"
text = <<-EOF
  storage "file" { path = "
  EOF
`;
    const text = one(`${hostile}${STANDALONE}`);
    assert.ok(text.startsWith(hostile));
    assert.ok(text.includes('storage "raft" {\n  # on the PVC\n  path = "/openbao/data"\n  retry_join {'));
  });

  it("keeps Helm actions and Flux variables, which are filled in later", () => {
    const source = `{{- /* a "comment" }} */ -}}
cluster_name = "{{ .Values.name | default "x}}y" }}"
max_lease_ttl = \${ttl:=1h}
listener "tcp" {
  tls_disable = 1
  address = "\${addr:=[::]}:8200"
}
storage "file" {
  path = "{{ .Values.path }}"
}
`;
    const text = one(source);
    assert.ok(text.startsWith(source.slice(0, source.indexOf("}\nstorage"))));
    assert.ok(text.includes('cluster_address = "${addr:=[::]}:8201"'));
    assert.ok(text.includes('storage "raft" {\n  path = "{{ .Values.path }}"\n'));
  });

  it("ends its result with a line break, so that Git and the cluster agree on a config at the end of a file", () => {
    const own = `${STANDALONE}disable_standby_reads = true\nservice_registration "kubernetes" {}`;
    assert.equal(raftConfig(own, OPTIONS), raftConfig(`${own}\n`, OPTIONS));
    assert.ok((raftConfig(own, OPTIONS) as string).endsWith('"kubernetes" {}\n'));
  });

  it("replaces HOSTNAME with openbao-0 in audit blocks, because a follower with a different path could not become leader", () => {
    const source = STANDALONE.replace("/audit.log", "/HOSTNAME.log").replace(
      "ui = true",
      'pid_file = "/HOSTNAME"',
    );
    const expected = RAFT.replace("/audit.log", "/openbao-0.log").replace(
      "ui = true",
      'pid_file = "/HOSTNAME"',
    );
    assert.equal(raftConfig(source, OPTIONS), expected);
    const audit = { file: { "f/": { options: { file_path: "/HOSTNAME.log" } } } };
    const map = raftConfig(
      { storage: { file: { path: "/d" } }, listener: { tcp: { tls_disable: 1 } }, audit },
      OPTIONS,
    );
    assert.deepEqual((map as { audit: object }).audit, {
      file: { "f/": { options: { file_path: "/openbao-0.log" } } },
    });
  });

  it("adds no second cluster_address or service_registration", () => {
    const source =
      'listener "tcp" {\n  tls_disable = 1\n  address = "[::]:8200"\n  cluster_address = "[::]:9201"\n}\n' +
      'storage "file" { path = "/d" }\nservice_registration "kubernetes" {}\n';
    const text = one(source);
    assert.equal(text.split("cluster_address").length, 2);
    assert.equal(text.split("service_registration").length, 2);
  });

  it("gives a second listener on another port no cluster_address that would clash", () => {
    const source =
      'listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\n' +
      'listener "tcp" {\n  address = "127.0.0.1:8202"\n  tls_disable = 1\n}\nstorage "file" { path = "/d" }\n';
    assert.deepEqual(one(source).match(/cluster_address = .*/g), ['cluster_address = "[::]:8201"']);
  });

  it("uses https and the CA in every retry_join if the listener has TLS", () => {
    const tls = (more: string): string =>
      `listener "tcp" {\n  address = "[::]:8200"\n  tls_cert_file = "/t/c"\n  tls_key_file = "/t/k"\n${more}}\n` +
      'storage "file" {\n  path = "/d"\n}\n';
    const mutual = one(tls('  tls_client_ca_file = "/t/ca"\n  tls_require_and_verify_client_cert = true\n'));
    assert.ok(mutual.includes('leader_api_addr = "https://openbao-0.openbao-internal:8200"'));
    assert.ok(mutual.includes('    leader_ca_cert_file = "/t/ca"\n    leader_client_cert_file = "/t/c"\n'));
    assert.throws(() => one(tls("")), /openbao-migration:tls\.caFile/);
    assert.ok(one(tls(""), { leaderCaCertFile: '/t/"ca' }).includes('leader_ca_cert_file = "/t/\\"ca"'));
    const named = one(
      tls(""),
      joinTrust(tlsSchema.parse({ caSecret: "s", caFile: "/t/ca", serverName: "bao" })),
    );
    assert.ok(
      named.includes('    leader_ca_cert_file = "/t/ca"\n    leader_tls_servername = "bao"\n'),
      named,
    );
  });

  it("refuses a listener that requires client certificates but lacks a certificate or key to present (F61)", () => {
    const demands =
      'tls_client_ca_file = "/t/ca"\n  tls_require_and_verify_client_cert = true\n}\nstorage "file" { path = "/d" }\n';
    for (const more of ["", '  tls_cert_file = "/t/c"\n', '  tls_key_file = "/t/k"\n'])
      assert.throws(
        () => one(`listener "tcp" {\n  address = "[::]:8200"\n${more}  ${demands}`),
        /demands client certificates, and does not name both tls_cert_file and tls_key_file/,
      );
  });

  it("raises max_entry_size when asked", () => {
    assert.ok(
      one(STANDALONE, { maxEntrySize: 4194304 }).includes('  max_entry_size = "4194304"\n  retry_join'),
    );
  });

  it("converts the map form and keeps the order and the rest of its values", () => {
    const audit = [{ type: "file", path: "file/", options: { file_path: "/a" } }];
    const listener = { tcp: { tls_disable: 1, address: "[::]:8200" } };
    const source = { ui: true, storage: { file: { path: "/d" } }, listener, audit };
    const result = raftConfig(source, { ...OPTIONS, replicas: 1 });
    assert.equal(
      JSON.stringify(result),
      JSON.stringify({
        ui: true,
        storage: {
          raft: { path: "/d", retry_join: [{ leader_api_addr: "http://openbao-0.openbao-internal:8200" }] },
        },
        listener: { tcp: { ...listener.tcp, cluster_address: "[::]:8201" } },
        audit,
        service_registration: { kubernetes: {} },
        disable_standby_reads: true,
      }),
    );
    assert.deepEqual(JSON.parse(one(JSON.stringify(source))), result);
    assert.deepEqual(source.listener.tcp, { tls_disable: 1, address: "[::]:8200" });
  });

  const refused: Record<string, [source: string, message: RegExp]> = {
    "a config without storage": ['listener "tcp" { tls_disable = 1 }', /the config has no storage block/],
    "two storages": [
      `${STANDALONE}backend "file" { path = "/x" }\n`,
      /2 storage blocks \(line 8 and line 17\)/,
    ],
    "storage that is already Raft": [RAFT, /\(line 9\) is of type "raft", and only "file"/],
    "an unknown storage key": [STANDALONE.replace("path =", "paht ="), /storage block \(line 8\) has "paht"/],
    ha_storage: [`ha_storage "consul" {}\n${STANDALONE}`, /has a ha_storage block/],
    disable_clustering: [`disable_clustering = "true"\n${STANDALONE}`, /Raft needs clustering/],
    "a config without a listener": ['storage "file" { path = "/d" }', /no tcp listener/],
    "an unreadable address": [
      STANDALONE.replace("[::]:8200", "${all}"),
      /\(line 4\) has no readable host and port/,
    ],
    "an unclosed block": [STANDALONE.slice(0, -3), /the end of the config, expected "}"/],
    "an unclosed string": ['ui = "x\n', /line 1: found an unterminated string/],
    "an unclosed comment": ["\n/* x", /line 2: found an unterminated comment/],
    "an unclosed heredoc": ["a = <<X\nX", /an unterminated heredoc/],
    "JSON with a key twice": ['{"listener":{},"listener":{}}', /same key more than once/],
    "a Helm action in storage": [
      STANDALONE.replace("# on the PVC", "{{ if .x }}"),
      /storage block \(line 8\) has a Helm action/,
    ],
  };
  for (const [name, [source, message]] of Object.entries(refused)) {
    it(`refuses ${name}`, () => assert.throws(() => raftConfig(source, OPTIONS), message));
  }

  it("names no value in a refusal, since a seal block can hold a token", () => {
    assert.throws(
      () => raftConfig('seal "transit" { token = "hvs.secret" = }', OPTIONS),
      (error: Error) => !error.message.includes("hvs.secret"),
    );
  });
});

describe("raftConfig for a server on PebbleDB", () => {
  const onPebbleDb = STANDALONE.replace('storage "file"', 'storage "pebbledb"').replace(
    "/openbao/data",
    "/openbao/data/pebbledb",
  );
  const options = { ...OPTIONS, dataPath: "/openbao/data" };

  it("puts Raft at the root of the volume, which exists on a follower too", () =>
    assert.equal(raftConfig(onPebbleDb, options), raftConfig(STANDALONE, OPTIONS)));

  it("removes the initialize blocks, with which each follower would start a cluster of its own (I27)", () => {
    const initialize = 'initialize "audit" {\n request "enable" {\n  operation = "update"\n }\n}\n';
    assert.equal(raftConfig(onPebbleDb + initialize, options), raftConfig(STANDALONE, OPTIONS));
    const listener = { tcp: { address: "[::]:8200", tls_disable: 1 } };
    const map = { initialize: { audit: { request: {} } }, storage: { pebbledb: { path: "/d" } }, listener };
    assert.doesNotMatch(JSON.stringify(raftConfig(JSON.stringify(map), options)), /initialize|pebbledb/);
  });
});
