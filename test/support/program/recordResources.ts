import * as pulumi from "@pulumi/pulumi";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";

/** One resource as the program registered it, with what Pulumi's mocks hide (pulumi/pulumi#14421). */
export interface Recorded {
  readonly type: string;
  readonly name: string;
  readonly urn: string;
  readonly inputs: Readonly<Record<string, unknown>>;
  readonly parent: string;
  readonly dependsOn: readonly string[];
  readonly secretOutputs: readonly string[];
  readonly ignoreChanges: readonly string[];
  readonly retainOnDelete: boolean;
  readonly protect: boolean;
}

interface Request {
  getType(): string;
  getName(): string;
  getParent(): string;
  getObject(): { toJavaScript(): Record<string, unknown> } | undefined;
  getDependenciesList(): string[];
  getAdditionalsecretoutputsList(): string[];
  getIgnorechangesList(): string[];
  getRetainondelete(): boolean;
  getProtect(): boolean;
}

interface Monitor {
  registerResource(
    request: Request,
    callback: (error: unknown, answer: { getUrn(): string }) => void,
  ): unknown;
}

/** Runs `build` under Pulumi's mocks, and returns its resources in the order of their registration. */
export async function recordResources(preview: boolean, build: () => unknown): Promise<Recorded[]> {
  const seen: Recorded[] = [];
  const mocks: pulumi.runtime.Mocks = {
    newResource: ({ name, inputs }) => ({ id: preview ? undefined : `${name}-id`, state: inputs as object }),
    call: ({ token }) => {
      throw new Error(`an invoke that no test expects: ${token}`);
    },
  };
  await pulumi.runtime.setMocks(mocks, "openbao-migration", "test", preview);
  const monitor = pulumi.runtime.getMonitor() as unknown as Monitor;
  const register = monitor.registerResource.bind(monitor);
  monitor.registerResource = (request, callback) =>
    register(request, (error, answer) => {
      if (answer !== null && answer !== undefined) seen.push(recorded(request, answer.getUrn()));
      callback(error, answer);
    });
  await withoutDebugStacks(async () => {
    await pulumi.runtime.runInPulumiStack(async () => {
      await build();
      return {};
    });
    // Wait for the registrations that continue after the program has returned.
    await pulumi.runtime.disconnect();
  });
  return seen.filter(({ type }) => type !== "pulumi:pulumi:Stack");
}

/**
 * Pulumi's SDK stores `new Error().stack` on each of its promises, in case it leaks. With source maps, formatting
 * those takes half the time of a preview. Errors that have a message keep their stack.
 */
async function withoutDebugStacks(work: () => Promise<void>): Promise<void> {
  const format = Error.prepareStackTrace;
  Error.prepareStackTrace = (error, frames) => (error.message === "" ? error.name : format(error, frames));
  try {
    await work();
  } finally {
    Error.prepareStackTrace = format;
  }
}

function recorded(request: Request, urn: string): Recorded {
  return {
    type: request.getType(),
    name: request.getName(),
    urn,
    inputs: request.getObject()?.toJavaScript() ?? {},
    parent: request.getParent(),
    dependsOn: request.getDependenciesList(),
    secretOutputs: request.getAdditionalsecretoutputsList(),
    ignoreChanges: request.getIgnorechangesList(),
    retainOnDelete: request.getRetainondelete(),
    protect: request.getProtect(),
  };
}

/** The Kubernetes objects that `build` registers. */
export async function clusterObjects(build: () => void) {
  const all = await recordResources(false, build);
  return all.filter(({ type }) => type.startsWith("kubernetes:")) as (Recorded & { inputs: KubeObject })[];
}
