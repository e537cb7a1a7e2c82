// The program of a detached run's processes, started with its private folder and a role. It loads the package
// from outside its own bundle, since workers import shipped functions by their path; a launcher needs none of it.
import { type Request, readJson, requestPath } from "../status/records.js";
import { exitCodes, type JobPlace } from "./job-place.js";
import { launch } from "./launcher.js";

const [home = "", role = "", ...words] = process.argv.slice(2);
// Without a request, the run has ended while this job waited.
const run = readJson<Request>(requestPath(home)) ?? process.exit(0);
if (role === "job") process.exit(await launch(run, words[0] ?? "", words.slice(1)));

// The variables of this job would reach the jobs that it submits, and tell them of CPUs and GPUs that are not theirs.
for (const name of Object.keys(process.env)) delete process.env[name];
Object.assign(process.env, run.env);
// Grid Engine warns of a suspension with USR1, at which Node would open its debugger.
for (const signal of ["SIGHUP", "SIGUSR1"] as const) process.on(signal, () => {});

async function load(): Promise<typeof import("../index.js")> {
  const client = await import(new URL("./index.js", import.meta.url).href);
  if (run.module !== undefined) await import(run.module);
  return client;
}

if (role === "supervisor") await (await load()).supervise(run);
else {
  const place: JobPlace = JSON.parse(words[0] ?? "{}");
  // Before the package is loaded, since most attempts are in vain.
  const { claimRun } = await import("./claim-run.js");
  const listJobs = async () => (await load()).listRunJobs(run);
  const owner = (await claimRun(run, place, listJobs)) ?? process.exit(exitCodes["not-owner"]);
  await (await load()).coordinate(run, owner, place);
}
process.exit(0);
