import assert from "node:assert/strict";
import { OpenBaoUnreachable } from "../../../components/openbao/openBaoClient.ts";
import { UnexpectedReply } from "../../../components/openbao/openBaoStatus.ts";
import { KubeError } from "../../../components/cluster/kubeClient.ts";
import { until } from "../../../components/run/until.ts";
import { Refused } from "../../../components/run/step.ts";

describe("a polling wait (until)", () => {
  const passing: Record<string, Error> = {
    "a refused connection to OpenBao": new OpenBaoUnreachable("openbao-0: refused"),
    "an HTTP 503 from OpenBao": new UnexpectedReply("openbao-0: HTTP 503", 503),
    "a redirect from a standby that cannot reach its new leader yet": new UnexpectedReply(
      "openbao-0: HTTP 307",
      307,
    ),
    "no answer from the API server": new KubeError("no answer", 0, "NoAnswer"),
  };
  for (const [title, failure] of Object.entries(passing)) {
    it(`continues after ${title}, and reports that error if it times out`, async () => {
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
    "a missing Kubernetes permission": new KubeError("HTTP 403", 403, "Forbidden"),
    "a token that OpenBao rejects": new UnexpectedReply("HTTP 403", 403),
    "the timeout of an inner wait": new KubeError("waited", 0, "Timeout"),
  };
  for (const [title, failure] of Object.entries(final))
    it(`fails at once on ${title}`, async () => {
      await assert.rejects(
        until("x", 5, () => Promise.reject(failure)),
        (error: unknown) => error === failure,
      );
    });
});
