import assert from "node:assert/strict";
import {
  auditDevices,
  listenerTls,
  sourceStorage,
} from "../../../../components/openbao/config/serverConfig.ts";

describe("sourceStorage", () => {
  it("gives type and decoded path, from HCL, a map and JSON text", () => {
    const expected = { type: "file", path: '/a b"c\u00e9' };
    assert.deepEqual(sourceStorage('Storage "FILE" {\n path = "/a b\\"c\\u00e9" # x\n}'), expected);
    assert.deepEqual(sourceStorage({ storage: { file: { path: expected.path } } }), expected);
    assert.deepEqual(
      sourceStorage(JSON.stringify({ backend: [{ file: { path: expected.path } }] })),
      expected,
    );
  });

  it("gives no path if the path is a Flux variable", () => {
    assert.deepEqual(sourceStorage('storage "raft" { path = "${p}" }'), { type: "raft", path: undefined });
  });

  it("reads a path that is written as a heredoc", () => {
    assert.equal(sourceStorage('storage "file" {\n path = <<E\n/d\nE\n}\n').path, "/d\n");
  });
});

describe("listenerTls", () => {
  const tls = (body: string): boolean => listenerTls(`listener "tcp" {\n${body}\n}`).enabled;

  it("reads tls_disable as the server does", () => {
    for (const off of ["1", '"1"', "true", '"TRUE"', '"t"'])
      assert.equal(tls(`tls_disable = ${off}`), false, off);
    for (const on of ["0", '"0"', "false", '""']) assert.equal(tls(`tls_disable = ${on}`), true, on);
    assert.equal(tls(""), true);
  });

  it("refuses a tls_disable that depends on a Helm template", () => {
    assert.throws(
      () => tls('tls_disable = "{{ .Values.off }}"'),
      /the value of tls_disable cannot be read as true or false/,
    );
    assert.throws(
      () => tls("{{ if .x }}\ntls_disable = 1\n{{ end }}"),
      /the listener \(line 1\) has a Helm action/,
    );
  });

  it("reads the listener that other nodes reach, and not those on loopback or a unix socket", () => {
    const source =
      'listener "unix" { address = "/s" }\nlistener "tcp" { address = "127.0.0.1:8200" tls_disable = 1 }\n' +
      'listener { type = "tcp" address = "[::]:8300" tls_cert_file = "/c" tls_key_file = "/k" }';
    assert.deepEqual(listenerTls(source), {
      enabled: true,
      port: 8300,
      certFile: "/c",
      keyFile: "/k",
      requireClientCert: false,
    });
  });
});

describe("auditDevices", () => {
  const device = { type: "file", path: "to-disk/", file_path: "/a.log" };

  it("prefers the fields type and path to the block's labels, as the server does", () => {
    const options = 'options {\n file_path = "/a.log"\n}';
    assert.deepEqual(auditDevices(`audit "file" "to-disk/" {\n${options}\n}`), [device]);
    assert.deepEqual(auditDevices(`audit "x" {\n type = "file"\n path = "to-disk/"\n${options}\n}`), [
      device,
    ]);
    assert.deepEqual(
      auditDevices({ audit: { file: { "to-disk/": { options: { file_path: "/a.log" } } } } }),
      [device],
    );
  });

  it("refuses a device without a path, with which the server does not start", () => {
    assert.throws(() => auditDevices('audit "file" {}'), /audit block \(line 1\) lacks its type or its path/);
  });
});
