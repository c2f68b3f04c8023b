import type {
  V1Container,
  V1Job,
  V1Pod,
  V1PodSpec,
  V1ResourceRequirements,
  V1StatefulSet,
  V1EnvVar,
  V1Volume,
  V1VolumeMount,
} from "@kubernetes/client-node";
import { type WaitLimits, type KubeClient, removeIfExists, type KubeReader } from "../cluster/kubeClient.ts";
import { withoutCopyContainer } from "../cluster/copyContainer.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import {
  hasScriptStarted,
  hasSidecar,
  waitForLoggedResult,
  readJobResult,
  waitForScriptResult,
  SCRIPT_CONTAINER,
  type JobResult,
  showProgress,
} from "./jobResult.ts";
import { fileAnnotations, filesVolume, readJobScripts } from "./jobFiles.ts";
import { recordFinished, removeIfFinished } from "./finishedJobs.ts";
import { keepFailedJobLog } from "./jobLog.ts";
import { CONTAINER_SECURITY, podSecurity, withImageUser } from "./podSecurity.ts";
import { logProgress, Refused, type StepContext } from "../run/step.ts";
import { withJobResources } from "./start/podResources.ts";
import { JobStart, PodNotStarted } from "./start/podStart.ts";
import { NO_EVICTION } from "./podEviction.ts";
import { trialPod, type TrialPod } from "./trialPod.ts";
import type { StepInput } from "../run/stepInput.ts";
import { meshMetadata, OUTSIDE_MESH } from "./serviceMesh.ts";
import { podsPath, secretsPath, statefulSetsPath } from "../cluster/paths.ts";
import { until } from "../run/until.ts";
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import { withRemedy } from "../config/remedy.ts";
import { evenIfResumed } from "../access/underLease.ts";
import { ownSecret } from "../cluster/ownSecret.ts";
import type { SourceStore } from "../sources/sourceKind.ts";
import { oldStoreOf } from "../run/state/readState.ts";

const MOUNT = { name: "bao", mountPath: "/bao" };
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The names of the Helm chart's volume claim templates. */
export type ServerVolume = "audit" | "data";

/**
 * Describes a Job that works on the volumes of one server. Its pod is derived from the server's pod template.
 */
export interface NodeJob {
  /** Name of the Job. */
  readonly name: string;
  /** The script that the Job runs: the name of a script (jobFiles.ts), or a key of `files`. */
  readonly script: string;
  /** The old store, whose kind selects among the scripts below sources/. @default the store that the journal records */
  readonly source?: SourceStore | undefined;
  /**
   * Additional files for the script's folder, as file name -> text. They are stored in pod annotations, so
   * they must not contain secrets.
   */
  readonly files?: Readonly<Record<string, string>>;
  /**
   * Additional files that may contain a credential. They are stored in a Secret that has the Job's name and
   * is deleted with the Job.
   */
  readonly secretFiles?: Readonly<Record<string, string>>;
  /** Ordinal of the server pod whose volumes the Job mounts. @default 0 */
  readonly ordinal?: number;
  /**
   * The server's volumes to mount, each at /openbao/NAME. All but the first are read-only. @default ["data"]
   */
  readonly volumes?: readonly ServerVolume[];
  /**
   * The node on which the volume was last mounted. Unless the server runs there, the Job only prefers this
   * node, because it may be gone or full by now.
   */
  readonly node?: string | undefined;
  /**
   * True if the server is running on `node`. The Job must then run there too, because most volumes cannot be
   * attached to two nodes. startJob sets this from the cluster's state. @default false
   */
  readonly besideServer?: boolean;
  /** True to keep the work folder in memory, false to keep it on the node's disk. @default true */
  readonly memory?: boolean;
  /** True to mount all of the server's volumes read-only. @default false */
  readonly readOnly?: boolean;
  /** Path at which the first volume is mounted a second time, read-only. @default no second mount */
  readonly sourceAt?: string;
  /** Additional paths at which the work folder is mounted, such as the folder of the audit log. */
  readonly scratchAt?: readonly string[];
  /** Environment variables of the container. They must not contain secrets. */
  readonly env?: Readonly<Record<string, string>>;
  /**
   * If set, the Job's pod is a copy of the server's pod, without the parts that trialPod.ts removes.
   * @default a pod with only what the script needs
   */
  readonly trial?: TrialPod;
  /** An image to use instead of the server's. @default the server's image */
  readonly serverImage?: string | undefined;
  /**
   * True if the Job needs the network. Its pod then joins the server's service mesh, if there is one.
   * @default false
   */
  readonly network?: boolean;
  /** The time between SIGTERM and SIGKILL when the pod is deleted. @default 5 */
  readonly graceSeconds?: number;
  readonly timeoutSeconds: number;
}

/** The settings of the stack's config that apply to every Job. */
export type JobSettings = Pick<StepInput, "jobImage" | "jobResources">;

/**
 * Size limit of a work folder in memory. It is a quarter of a node with 8 GiB, on which the server is stopped
 * during the copy.
 */
export const MEMORY_LIMIT_BYTES = 2 * 1024 ** 3;
/** Timeout of the wait for an earlier Job and its pods to be deleted. */
const GONE_SECONDS = 120;

/**
 * Builds the Job's manifest. Its pod has the same user and scheduling as the server, no ServiceAccount token,
 * no privileges, and labels that no Service, StatefulSet or PodDisruptionBudget of the server selects. For a
 * Job that runs a test server on a copy of the data, trialPod then adds parts of the server's pod.
 */
export function buildJob(statefulSet: V1StatefulSet, job: NodeJob, settings: JobSettings = {}): V1Job {
  const template = statefulSet.spec?.template.spec;
  const rendered = serverContainer(template?.containers);
  const server = rendered && {
    ...rendered,
    ...(job.serverImage !== undefined && { image: job.serverImage }),
  };
  const volumes = job.volumes ?? ["data"];
  const pod = `${statefulSet.metadata?.name}-${job.ordinal ?? 0}`;
  const files = { ...readJobScripts(job), ...job.files };
  const mesh = job.network === true ? meshMetadata(statefulSet.spec?.template) : OUTSIDE_MESH;
  const imageParts = jobImageParts(settings.jobImage, server);
  const resources = settings.jobResources && { resources: settings.jobResources as V1ResourceRequirements };
  const container: V1Container = {
    name: SCRIPT_CONTAINER,
    image: settings.jobImage ?? server?.image ?? "",
    imagePullPolicy: server?.imagePullPolicy ?? "IfNotPresent",
    command: ["/bin/sh", `/job/${job.script}`],
    env: [
      ...imageParts.env,
      ...Object.entries({ BAO_LOG_LEVEL: "info", ...job.env }).map(([name, value]) => ({ name, value })),
    ],
    ...resources,
    terminationMessagePolicy: "File",
    securityContext: CONTAINER_SECURITY,
    volumeMounts: [
      ...volumes.map((name, n) => ({
        name,
        mountPath: `/openbao/${name}`,
        ...((job.readOnly === true || n > 0) && { readOnly: true }),
      })),
      ...(job.sourceAt === undefined ? [] : [{ name: volumes[0]!, mountPath: job.sourceAt, readOnly: true }]),
      { name: "work", mountPath: "/scratch" },
      ...(job.scratchAt ?? []).map((mountPath) => ({ name: "work", mountPath })),
      { name: "job", mountPath: "/job", readOnly: true },
      ...imageParts.volumeMounts,
    ],
  };
  const spec: V1PodSpec = {
    restartPolicy: "Never",
    // Use the server's ServiceAccount without mounting its token. OpenShift grants the server's user id to
    // this account, and image pull secrets may be attached to it.
    ...(template?.serviceAccountName !== undefined && { serviceAccountName: template.serviceAccountName }),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: job.graceSeconds ?? 5,
    securityContext: {
      ...podSecurity(template, server),
      // Changing the owner of 100,000 files would add many seconds to the outage.
      fsGroupChangePolicy: "OnRootMismatch",
    },
    ...(imageParts.initContainers && {
      initContainers: imageParts.initContainers.map((one) => ({ ...one, ...resources })),
    }),
    containers: [container],
    volumes: [
      ...imageParts.volumes,
      ...volumes.map((name) => ({ name, persistentVolumeClaim: { claimName: `${name}-${pod}` } })),
      {
        name: "work",
        emptyDir: job.memory === false ? {} : { medium: "Memory", sizeLimit: String(MEMORY_LIMIT_BYTES) },
      },
      // The files come from the pod's annotations. For a ConfigMap, the kubelet would query the API server,
      // which often denies access for the first second or two and so prolongs the outage (F23).
      { name: "job", ...filesVolume(job, Object.keys(files)) },
    ],
    ...(template?.imagePullSecrets && { imagePullSecrets: template.imagePullSecrets }),
    ...(template?.priorityClassName !== undefined && { priorityClassName: template.priorityClassName }),
    ...(template?.nodeSelector && { nodeSelector: template.nodeSelector }),
    ...placement(template, job),
  };
  const podTemplate = {
    metadata: {
      labels: { ...mesh.labels, ...OUR_LABELS, app: job.name },
      annotations: { ...mesh.annotations, ...NO_EVICTION, ...fileAnnotations(files) },
    },
    spec,
  };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: job.name, labels: OUR_LABELS },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: job.timeoutSeconds,
      template: job.trial === undefined ? podTemplate : trialPod(podTemplate, statefulSet, job.trial),
    },
  };
}

/**
 * Runs the Job, after removing an earlier Job of the same name, and waits for its result. Unless the caller
 * removes the Job, it stays until the end of the step (leftJobs.ts).
 * @param onLine receives each line of the Job's log, and receives lines twice if the log had to be read
 * again. By default, the progress is logged.
 * @throws PodNotStarted if the script has not started within podTimeoutSeconds
 * @throws KubeError with reason Timeout; Error if the Job gives no result, whatever its exit status, or is
 * deleted
 */
export async function runJob(
  ctx: StepContext,
  job: NodeJob,
  onLine: (line: string) => void = showProgress((line) => logProgress(ctx, line)),
): Promise<JobResult> {
  const { kube, input } = ctx;
  const started = await startJob(ctx, job);
  const abort = new AbortController();
  const wait = { timeoutSeconds: job.timeoutSeconds + 30, signal: abort.signal };
  const start = new JobStart(ctx, started, hasScriptStarted);
  try {
    const byJob = waitForJobEnd(kube, input.namespace, job.name, wait).then((done) =>
      readJobResult(kube, input.namespace, done).catch(async (error: unknown) => {
        await start.throwUnlessStarted(done);
        await keepFailedJobLog(ctx, done);
        throw error;
      }),
    );
    const byScript = waitForScriptResult(kube, input.namespace, started, wait);
    const byLog = start
      .wait(abort.signal)
      .then((pod) => waitForLoggedResult(ctx, pod, onLine, wait))
      .catch((error: unknown) => {
        if (error instanceof PodNotStarted) throw error;
        return byJob;
      });
    const result = await Promise.race([byJob, byScript.catch(() => byJob), byLog]);
    if (result.exitCode !== 0) await keepFailedJobLog(ctx, started);
    // A sidecar would keep running and keep the volume attached, so the server could not start on another
    // node.
    if (await hasSidecar(ctx, started)) await removeOwnJob(ctx, job.name);
    else recordFinished(ctx, started);
    return result;
  } catch (error) {
    // A pending pod must not start later, when nobody watches it. runTestServer removes its Job itself, after
    // it has examined the pod's init containers.
    const isPending = error instanceof PodNotStarted && job.trial === undefined;
    // A refusal means that somebody has resumed the Helm release that this program had suspended, so the server
    // may start on the volume that the Job is using.
    if (isPending || error instanceof Refused) await removeOwnJob(ctx, job.name).catch(() => undefined);
    throw error;
  } finally {
    abort.abort();
  }
}

/**
 * Waits until the Job has succeeded or failed.
 * @throws Error as soon as somebody deletes the Job; KubeError with reason Timeout
 */
export async function waitForJobEnd(
  kube: KubeReader,
  namespace: string,
  name: string,
  wait: WaitLimits,
): Promise<V1Job & KubeObject> {
  const jobs = `/apis/batch/v1/namespaces/${namespace}/jobs`;
  const deleted = (job: KubeObject | undefined) => job?.metadata?.deletionTimestamp !== undefined;
  const job = await kube.waitFor<V1Job & KubeObject>(
    jobs,
    name,
    (seen) => seen === undefined || hasEnded(seen) || deleted(seen),
    { ...wait, what: `Job ${name} to end` },
  );
  if (job !== undefined && hasEnded(job)) return job;
  throw withRemedy(
    new Error(`Job ${name} was deleted by somebody else while it ran, so its work does not count [F16]`),
    `Find out who deletes Jobs in namespace "${namespace}", and stop that. The next run waits for the Job's pods to end, and starts a new Job.`,
  );
}

/**
 * Starts the Job, after removing an earlier Job of the same name. The caller removes it with removeOwnJob.
 */
export async function startJob(ctx: StepContext, job: NodeJob): Promise<KubeObject> {
  const { kube, input } = ctx;
  const jobs = `/apis/batch/v1/namespaces/${input.namespace}/jobs`;
  await removeIfFinished(ctx, kube, job.name);
  const pendingSet = kube.get<V1StatefulSet>(`${statefulSetsPath(input.namespace)}/${input.release}`);
  const [statefulSet, settings, server, earlier, earlierPods, source] = await Promise.all([
    pendingSet,
    withJobResources(kube, input, pendingSet),
    kube.find<V1Pod & KubeObject>(`${podsPath(input.namespace)}/${input.release}-${job.ordinal ?? 0}`),
    kube.list(jobs, { fieldSelector: `metadata.name=${job.name}` }),
    unfinishedPods(kube, input.namespace, job.name),
    job.source ?? oldStoreOf(ctx),
  ]);
  const serverNode = server?.metadata?.deletionTimestamp === undefined ? server?.spec?.nodeName : undefined;
  const placed = { ...job, source, node: serverNode ?? job.node, besideServer: serverNode !== undefined };
  if (earlier.length > 0 || earlierPods.length > 0) await removeJob(kube, input.namespace, job.name);
  const created = await kube.create<V1Job & KubeObject>(
    jobs,
    buildJob(await withImageUser(kube, withoutCopyContainer(statefulSet)), placed, settings),
  );
  if (created.metadata?.uid) ctx.startedJobs.add(created.metadata.uid);
  if (job.secretFiles !== undefined)
    await createFilesSecret(evenIfResumed(ctx), input.namespace, created, job.secretFiles);
  return created;
}

/**
 * Creates the Secret with the Job's secret files. The Job's pod waits until it exists. The Job owns the
 * Secret, so Kubernetes deletes both together.
 */
async function createFilesSecret(
  kube: KubeClient,
  namespace: string,
  { metadata }: KubeObject,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  const path = secretsPath(namespace);
  const name = metadata?.name ?? "";
  await removeIfExists(kube, `${path}/${name}`);
  const owner = { apiVersion: "batch/v1", kind: "Job", name, uid: metadata?.uid };
  const data = Object.entries(files).map(
    ([file, text]) => [file, Buffer.from(text).toString("base64")] as const,
  );
  await kube.create(path, ownSecret({ name, ownerReferences: [owner] }, Object.fromEntries(data)));
}

/**
 * Removes a Job that this run started.
 * @throws LeaseHeld if another run has taken over the Lease, because the Job of this name may then be that
 * run's (hazard F9)
 */
export async function removeOwnJob(ctx: StepContext, name: string): Promise<void> {
  const kube = evenIfResumed(ctx);
  if (!(await removeIfFinished(ctx, kube, name))) await removeJob(kube, ctx.input.namespace, name);
}

/**
 * Removes the Job and its pods, and waits until the pods are gone, so that two pods never write to the volume
 * at once.
 */
export async function removeJob(kube: KubeClient, namespace: string, name: string): Promise<void> {
  const jobs = `/apis/batch/v1/namespaces/${namespace}/jobs`;
  await removeIfExists(kube, `${jobs}/${name}`, { propagationPolicy: "Foreground" });
  await kube.waitFor(jobs, name, (object) => object === undefined, {
    what: `the earlier Job ${name} and its pods to be gone`,
    timeoutSeconds: GONE_SECONDS,
  });
  // If somebody deleted the Job with background propagation, its pod keeps running for a while after the Job
  // is gone.
  await until(`the pods of the earlier Job ${name} to end`, GONE_SECONDS, async () => {
    const left = await unfinishedPods(kube, namespace, name);
    const seen = left.map(({ metadata }) => metadata?.name).join(", ");
    return left.length === 0 ? { value: true } : { seen };
  });
}

async function unfinishedPods(kube: KubeReader, namespace: string, job: string): Promise<V1Pod[]> {
  const pods = await kube.list<V1Pod & KubeObject>(podsPath(namespace), { labelSelector: `job-name=${job}` });
  return pods.filter(({ status }) => !["Succeeded", "Failed"].includes(status?.phase ?? ""));
}

export function hasEnded(job: V1Job): boolean {
  return hasCondition(job, "Complete") || hasCondition(job, "Failed");
}

export function hasCondition({ status }: V1Job, type: "Complete" | "Failed"): boolean {
  return status?.conditions?.some((one) => one.type === type && one.status === "True") === true;
}

function placement(template: V1PodSpec | undefined, { node, besideServer }: NodeJob): Partial<V1PodSpec> {
  const tolerations = template?.tolerations;
  if (node === undefined) return { ...(tolerations && { tolerations }) };
  // Select the node by name, because the label kubernetes.io/hostname can differ from it (seen on EKS with a
  // custom DHCP domain).
  const term = { matchFields: [{ key: "metadata.name", operator: "In", values: [node] }] };
  if (besideServer !== true) {
    const preferred = [{ weight: 100, preference: term }];
    const nodeAffinity = { preferredDuringSchedulingIgnoredDuringExecution: preferred };
    return { ...(tolerations && { tolerations }), affinity: { nodeAffinity } };
  }
  // The server keeps running on a cordoned node, so the Job must tolerate the cordon.
  const cordon = { key: "node.kubernetes.io/unschedulable", operator: "Exists", effect: "NoSchedule" };
  return {
    tolerations: [...(tolerations ?? []), cordon],
    affinity: {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } },
    },
  };
}

/** The additional parts of a Job's pod when the Job uses another image than the server. */
interface JobImageParts {
  readonly env: readonly V1EnvVar[];
  readonly volumeMounts: readonly V1VolumeMount[];
  readonly volumes: readonly V1Volume[];
  readonly initContainers?: V1Container[];
}

/**
 * Returns the pod parts that copy the `bao` binary from the server's image into the Job, so that the Job uses
 * exactly the server's version.
 */
function jobImageParts(image: string | undefined, server: V1Container | undefined): JobImageParts {
  if (image === undefined) return { env: [], volumeMounts: [], volumes: [] };
  return {
    env: [{ name: "PATH", value: `${MOUNT.mountPath}:${PATH}` }],
    volumeMounts: [{ ...MOUNT, readOnly: true }],
    volumes: [{ name: MOUNT.name, emptyDir: {} }],
    initContainers: [
      {
        name: "bao",
        image: server?.image ?? "",
        imagePullPolicy: server?.imagePullPolicy ?? "IfNotPresent",
        command: ["/bin/sh", "-c", `cp -f "$(command -v bao)" ${MOUNT.mountPath}/bao`],
        securityContext: CONTAINER_SECURITY,
        volumeMounts: [MOUNT],
      },
    ],
  };
}
