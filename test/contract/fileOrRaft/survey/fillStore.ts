import { createServer } from "node:http";
import { afterTests, listen } from "../../../support/cleanUp.ts";
import { FakePostgres } from "../../fakePostgres.ts";
import { enableAuthMethods, fillAuthMethods } from "./fillAuthMethods.ts";
import { enableEngines, fillEngines } from "./fillEngines.ts";
import { fillIdentity } from "./fillIdentity.ts";
import type { Filling } from "./filling.ts";
import { fillRootSystem, fillSystem } from "./fillSystem.ts";
import type { SurveyedServer } from "./surveyedServer.ts";

const CHILD = "team";
export const NAMESPACES: readonly string[] = ["", `${CHILD}/`];

export type Services = Pick<Filling, "host" | "databaseUrl">;

/** Starts the servers on loopback that the settings name. They end with the tests. */
export async function startServices(): Promise<Services> {
  const postgres = new FakePostgres();
  afterTests(() => postgres.stop());
  const port = await listen(createServer((_request, response) => response.writeHead(404).end()));
  return { host: `127.0.0.1:${port}`, databaseUrl: await postgres.start() };
}

/** Enables every built-in secrets engine and auth method in each namespace, and leaves them empty. */
export async function enableEverything(server: SurveyedServer): Promise<void> {
  await server.api().write(`sys/namespaces/${CHILD}`);
  for (const namespace of NAMESPACES) {
    await enableEngines(server.api(namespace));
    await enableAuthMethods(server.api(namespace));
    // A child namespace would otherwise get this key at some later start.
    await server.api(namespace).write("identity/oidc/key/default", { algorithm: "ES256" });
  }
}

export async function fillStore(server: SurveyedServer, services: Services, round: number): Promise<void> {
  const filling = (namespace: string): Filling => ({
    ...services,
    api: server.api(namespace),
    round,
    name: `round${round}`,
  });
  for (const namespace of NAMESPACES)
    for (const fill of [fillSystem, fillEngines, fillAuthMethods, fillIdentity])
      await fill(filling(namespace));
  await fillRootSystem(filling(""), CHILD);
}
