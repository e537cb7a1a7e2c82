// The entry point of a detached run's processes; see launcher.ts, supervisor.ts and coordinator.ts. Its
// arguments are the run's private folder and the role to play. The rest of the package is loaded from outside
// this bundle, since workers import its functions by path. A launcher does not load the package.
import { type DetachRequest, readJson, requestPath } from "../status/records.js";
import { type CoordinatorOrigin, exitCodes } from "./job-place.js";
import { launch } from "./launcher.js";

const [privateFolder = "", role = "", ...args] = process.argv.slice(2);
// A missing request means that the run ended while this job was queued.
const run = readJson<DetachRequest>(requestPath(privateFolder)) ?? process.exit(0);
if (role === "job") process.exit(await launch(run, args[0] ?? "", args.slice(1)));

// Replace the environment, or jobs submitted from here would inherit this job's CPU and GPU variables.
for (const name of Object.keys(process.env)) delete process.env[name];
Object.assign(process.env, run.env);
// Grid Engine warns of a suspension with USR1, at which Node would open its debugger.
for (const signal of ["SIGHUP", "SIGUSR1"] as const) process.on(signal, () => {});

async function loadPackage(): Promise<typeof import("../index.js")> {
  const exported = await import(new URL("./index.js", import.meta.url).href);
  for (const module of run.deferred?.modules ?? [run.module ?? []].flat()) await import(module);
  return exported;
}

if (role === "supervisor") await (await loadPackage()).supervise(run, args[0]);
else if (role === "deferred") process.exit(await (await loadPackage()).submitDeferred(run));
else {
  const origin: CoordinatorOrigin = JSON.parse(args[0] ?? "{}");
  // Claim the run before loading the package, since most claims fail.
  const { claimRun } = await import("./claim-run.js");
  const listJobs = async () => (await loadPackage()).listRunJobs(run);
  const owner = (await claimRun(run, origin, listJobs)) ?? process.exit(exitCodes["not-owner"]);
  await (await loadPackage()).coordinate(run, owner, origin);
}
process.exit(0);
