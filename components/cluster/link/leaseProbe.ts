import type { KubeConfig } from "../kubernetesLibrary.ts";
import { KubeError, KubeTransport } from "../kubeTransport.ts";
import { leasePath } from "../lease.ts";
import { LinkWatch, type LinkOptions } from "./linkWatch.ts";

/** Runs `work` inside a `LinkWatch` that probes by reading the Lease, which every published Role allows. */
export async function watchLink<T>(
  config: KubeConfig,
  namespace: string,
  options: Omit<LinkOptions, "probe">,
  work: (link: LinkWatch) => Promise<T>,
): Promise<T> {
  // Probes have their own connection, so that they never queue behind requests that hang.
  let transport: KubeTransport | undefined;
  let loginFailure: string | undefined;
  const probe = async (timeoutMs: number): Promise<boolean> => {
    try {
      transport ??= new KubeTransport(config);
      await transport.send({ method: "GET", path: leasePath(namespace), timeoutMs });
      return true;
    } catch (error) {
      loginFailure =
        error instanceof KubeError && error.reason === "NoCredentials" ? error.message : undefined;
      // A proxy or load balancer answers with a server error if it cannot reach the API server.
      return error instanceof KubeError && error.status > 0 && error.status < 500;
    }
  };
  const link = new LinkWatch({ ...options, probe, loginFailure: () => loginFailure });
  try {
    return await link.during(() => work(link));
  } finally {
    transport?.close();
  }
}
