// Handles the `acme serve` requests with which Python runs a map (`startMap`), resumes a run (`resumeMap`) or
// starts workers (`setUpCluster`). Options are those of the JavaScript API, except for a few values that JSON
// cannot represent.

import { getTunnelHint } from "@acme/credentials/dashboard-link";
import { Client, chooseProvider, currentClient, localClusterSetup } from "@acme/futures";
import { bicClusterSetup, esiClusterSetup, slurmClusterSetup } from "@acme/jobqueue";
import {
  type ComputeMapOptions,
  type DetachOptions,
  describeProgress,
  type MapRun,
  OtherUsersRunError,
  type Output,
  ParallelMap,
  workingFolderOf,
} from "@acme/map";
import type { PickledMap, ServeEvent, ServeRequest } from "@acme/protocol";
import { callName, shortenEnd } from "@acme/runtime/text";
import { commandLimits } from "../limits.js";
import type { AnswerWriter } from "./answers.js";

type Request<Op> = ServeRequest & { readonly op: Op };
type AnyMap = ParallelMap<readonly unknown[], unknown>;

/** Options of every served map: there is no terminal for prompts, and the server handles signals itself. */
const serveOptions = { advice: "python", interactive: false, handleSignals: false } as const;

export async function startMap(
  request: Request<"compute" | "detach" | "plan">,
  answers: AnswerWriter,
  signal: AbortSignal,
): Promise<unknown> {
  const pmap = ParallelMap.fromPython(request.map);
  const options = mapOptionsOf(request);
  if (request.op === "plan") return pmap.plan(options);
  if (request.op === "detach") return pmap.detach(options);
  const client = await connectIfNamed(request.options, signal);
  return compute(pmap, { ...options, client, signal }, answers).finally(() => client?.close());
}

type MapRequest = Extract<ServeRequest, { map: PickledMap; options: object }>;

export const mapOptionsOf = ({ options, map }: MapRequest): ComputeMapOptions => ({
  ...toComputeOptions(options, map),
  ...serveOptions,
});

/**
 * Each Python thread uses its own `acme serve` process. If the process that set up the cluster is busy with
 * another thread's map, this process connects to the cluster by address.
 */
export async function connectIfNamed(
  { client }: MapRequest["options"],
  signal: AbortSignal,
): Promise<Client | undefined> {
  return client ? Client.connect(String(client), { signal }) : undefined;
}

/** Whether a map that names no cluster on other machines would run here, and not in batch jobs. */
export async function runsOnThisMachine(options: MapRequest["options"]): Promise<boolean> {
  if (options.client || currentClient()) return true;
  const batchSystem = options.batchSystem === undefined ? undefined : String(options.batchSystem);
  return (await chooseProvider({ batchSystem, isQuiet: true })) === undefined;
}

export async function resumeMap(
  { folder, name, trust, detach, options: requestOptions }: Request<"resume">,
  answers: AnswerWriter,
  signal: AbortSignal,
): Promise<unknown> {
  const { owner } = await describeProgress(folder, { name });
  if (owner !== null && !trust) {
    const reason = "resuming it executes their code; if you trust them, open it with trust=True";
    throw new OtherUsersRunError(folder, owner, reason);
  }
  process.chdir(await workingFolderOf(folder, { name }));
  const options: DetachOptions = { ...requestOptions, ...serveOptions };
  const reload = options.resume?.update || options.resume?.acceptNewCode;
  const pmap = await ParallelMap.open(folder, { name, reload, trust, interactive: false });
  if (detach) await pmap.detach(options);
  else await compute(pmap, { ...options, signal }, answers);
  return null;
}

function toComputeOptions(
  requestOptions: Readonly<Record<string, unknown>>,
  map: PickledMap,
): ComputeMapOptions {
  const { resultShape, needs, makes, ...options } = requestOptions;
  const sizes = resultShape as readonly (number | "inf" | null)[] | undefined;
  return {
    ...options,
    ...(sizes && { resultShape: sizes.map((size) => (size === "inf" ? Infinity : size)) }),
    ...(needs !== undefined && { needs: toPositionalPatterns(needs, map) }),
    ...(makes !== undefined && { makes: toPositionalPatterns(makes, map) }),
  };
}

/** Rewrites `{subject}` as `{0}`. A name means a parameter in Python, but an object field in JavaScript. */
function toPositionalPatterns(
  patterns: unknown,
  { arguments: mapArguments }: PickledMap,
): string[] {
  const replaceName = (text: string, name?: string) => {
    const at = mapArguments.findIndex((one) => one.name === name);
    return at < 0 ? text : `{${at}`;
  };
  return [patterns]
    .flat()
    .map((one) => String(one).replaceAll(/\{\{|\{(\w+)(?=[.}])/g, replaceName));
}

/** Runs a map and returns what `compute()` would. In-memory results are sent as events instead. */
async function compute(
  pmap: AnyMap,
  { listsFinished, ...options }: ComputeMapOptions & { readonly listsFinished?: boolean },
  answers: AnswerWriter,
) {
  const finished: number[] | undefined = listsFinished ? [] : undefined;
  const run: MapRun<unknown, Output> = pmap.run({
    ...options,
    // Send the final counts at once, so that they are shown above the closing messages.
    onProgress: ({ done, total }) => void (done === total && sendProgress()),
  });
  const hasStarted = () => run.dashboard !== undefined || run.report.done > 0;
  const sendProgress = () =>
    hasStarted() && answers.send(toProgressEvent(run, finished?.splice(0)));
  const timer = setInterval(sendProgress, commandLimits.servedProgressMs);
  const paths = new Array<string | null>(Number.isFinite(pmap.nInputs) ? pmap.nInputs : 0).fill(
    null,
  );
  try {
    for await (const call of run) {
      if (call.status === "done") finished?.push(call.index);
      // A call can fail after its success, if another call has damaged its result.
      if (call.status === "failed") paths[call.index] = null;
      if ("path" in call) paths[call.index] = call.path as string;
      if (!("value" in call)) continue;
      const data = { parts: [call.value as Uint8Array] };
      await answers.sendValues([{ position: call.index, data, isTrusted: true }]);
    }
  } finally {
    clearInterval(timer);
    await sendProgress();
  }
  const container = run.resultsContainer ?? null;
  return { computed: options.output === "memory" ? null : await run.buildResult(paths), container };
}

function toProgressEvent(
  { report, dashboard }: MapRun<unknown, Output>,
  finished?: number[],
): ServeEvent {
  const { total, done, failed, resumed, failures } = report;
  const [firstFailure] = failures;
  const text =
    firstFailure &&
    `${callName(firstFailure, true)}: ${firstFailure.error.name}: ${firstFailure.error.message}`;
  return {
    event: "progress",
    total,
    done,
    failed,
    resumed,
    finished,
    firstFailure: text && shortenEnd(text, commandLimits.errorChars),
    dashboard: dashboard?.link,
    note: (dashboard && getTunnelHint(dashboard)) ?? undefined,
  };
}

const setups = {
  local: localClusterSetup,
  slurm: slurmClusterSetup,
  esi: esiClusterSetup,
  bic: bicClusterSetup,
};

/** Starts a cluster. Its client becomes the current client, which later maps in this process use. */
export async function setUpCluster({ site, options }: Request<"setup">): Promise<object> {
  const client = await setups[site](options);
  return { dashboard: client.session.dashboard?.link ?? null };
}
