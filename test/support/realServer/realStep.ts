import { OpenBaoUnreachable, type OpenBao } from "../../../components/openbao/openBaoClient.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import type { Keys, RealBao } from "./realBao.ts";
import { StepFixture, SERVER_LABELS } from "../fixtures/stepContext.ts";
import { conceal } from "../../../components/openbao/keys/concealed.ts";
import type { AnyInput } from "../fixtures/stepInputs.ts";

const NS = "/api/v1/namespaces/openbao";
const POD = `${NS}/pods/openbao-0`;
export const KEY_SECRET = `${NS}/secrets/openbao-unseal`;

/** Returns a step's context with the real server as its only pod, and with its keys in the key Secret. */
export function realStep(server: RealBao, { key, token }: Keys, input: Partial<AnyInput>) {
  const fixture = new StepFixture("harden").statefulSet(1).pod0("rev-1");
  fixture.kube.patch(POD, { metadata: { labels: SERVER_LABELS } });
  const base64 = (text: string) => Buffer.from(text).toString("base64");
  fixture.kube.put(KEY_SECRET, { data: { "unseal-key": base64(key), "root-token": base64(token) } });
  const context: AnyContext = {
    ...fixture.context,
    input: { ...fixture.context.input, ...input },
    keys: () => Promise.resolve({ unsealKey: conceal(key) }),
    bao: (where) => restartable(server, where),
  };
  return { context, kube: fixture.kube };
}

/** Returns a client that follows the server across restarts, and reports it as unreachable in between. */
function restartable(server: RealBao, where: string): OpenBao {
  const request: OpenBao["request"] = async (...call) => {
    try {
      return await server.bao.request(...call);
    } catch (error) {
      throw new OpenBaoUnreachable((error as Error).message);
    }
  };
  return { where, request, close: () => undefined };
}
