import assert from "node:assert/strict";
import { OpenBaoUnreachable } from "../../../components/openbao/openBaoClient";
import { UnexpectedReply } from "../../../components/openbao/openBaoStatus";
import { KubeError } from "../../../components/cluster/kubeClient";
import { until } from "../../../components/run/until";
import { Refused } from "../../../components/run/step";

describe("a wait", () => {
  const passing: Record<string, Error> = {
    "no connection": new OpenBaoUnreachable("openbao-0: refused"),
    "a server's own error": new UnexpectedReply("openbao-0: HTTP 503", 503),
    "a standby that does not reach its new leader yet": new UnexpectedReply("openbao-0: HTTP 307", 307),
    "an API server that is away": new KubeError("no answer", 0, "NoAnswer"),
  };
  for (const [title, failure] of Object.entries(passing)) {
    it(`goes on after ${title}, and tells of it when its time is over`, async () => {
      let looks = 0;
      const look = () => (++looks === 1 ? Promise.reject(failure) : Promise.resolve({ value: looks }));
      assert.equal(await until("x", 5, look), 2);
      await assert.rejects(
        until("x", 0, () => Promise.reject(failure)),
        { reason: "Timeout", message: new RegExp(`last seen: ${failure.message}`) },
      );
    });
  }

  const final: Record<string, Error> = {
    "a refusal": new Refused("no", "F1"),
    "a missing right": new KubeError("HTTP 403", 403, "Forbidden"),
    "a token that is not known": new UnexpectedReply("HTTP 403", 403),
    "another wait's end": new KubeError("waited", 0, "Timeout"),
  };
  for (const [title, failure] of Object.entries(final))
    it(`ends at once with ${title}`, async () => {
      await assert.rejects(
        until("x", 5, () => Promise.reject(failure)),
        (error: unknown) => error === failure,
      );
    });
});
