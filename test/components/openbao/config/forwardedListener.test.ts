import assert from "node:assert/strict";
import { forwardedTls, mixedTls } from "../../../../components/openbao/config/forwardedListener.ts";

const plain = (address: string): string =>
  `listener "tcp" {\n address = "${address}"\n tls_disable = true\n}\n`;
const secure = (address: string): string =>
  `listener "tcp" {\n address = "${address}"\n tls_cert_file = "/c"\n}\n`;
const UNIX = 'listener "unix" {\n address = "/run/bao.sock"\n}\n';

describe("the listener that a port-forward reaches", () => {
  for (const loopback of ["127.0.0.1:8200", "localhost:8200", "[::1]:8200"])
    for (const other of ["POD_IP:8200", "[::]:8443"])
      it(`is the one on ${loopback}, and a different TLS setting on ${other} is reported, in either order`, () => {
        for (const loopbackHasTls of [false, true]) {
          const listeners = loopbackHasTls
            ? [secure(loopback), plain(other)]
            : [plain(loopback), secure(other)];
          for (const config of [UNIX + listeners.join(""), listeners.reverse().join("")]) {
            assert.equal(forwardedTls(config).enabled, loopbackHasTls);
            assert.deepEqual(mixedTls(config), { loopback, other, loopbackHasTls });
          }
        }
      });

  it("is a listener without an address, whose default is the loopback", () => {
    const config = `listener "tcp" {\n tls_disable = true\n}\n${secure("POD_IP:8200")}`;
    assert.equal(mixedTls(config)?.loopback, "127.0.0.1:8200");
  });

  for (const [what, config] of [
    ["a plain listener is on another port", plain("127.0.0.1:8210") + secure("[::]:8200")],
    ["a plain listener is on IPv6, which is tried second", plain("[::1]:8200") + secure("0.0.0.0:8200")],
    ["the other listener is a unix socket", UNIX + secure(":8200")],
    ["both listeners use TLS", secure("127.0.0.1:8200") + secure("POD_IP:8200")],
    ["no other pod reaches either listener", plain("127.0.0.1:8210") + secure("127.0.0.1:8200")],
  ] as const)
    it(`uses TLS, and is not reported, if ${what}`, () =>
      assert.deepEqual([forwardedTls(config).enabled, mixedTls(config)], [true, undefined]));
});
