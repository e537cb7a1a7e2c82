// Parsing of the command line, and the text that commands print.
import { expect, it } from "vitest";
import { clusterListText } from "./clusters/cluster-list.js";
import { statusText } from "./clusters/status-report.js";
import { type Actions, createProgram } from "./program.js";

async function called(...words: string[]): Promise<unknown[]> {
  let call: unknown[] = [];
  const note =
    (name: string) =>
    async (...args: unknown[]) => {
      call = [name, ...args];
    };
  const actions: Actions = {
    map: note("map"),
    resume: note("resume"),
    results: note("results"),
    cancel: note("cancel"),
    answer: note("answer"),
    log: note("log"),
    debug: note("debug"),
    sbatch: note("sbatch"),
    runs: note("runs"),
    serve: note("serve"),
    env: note("env"),
    list: note("list"),
    status: note("status"),
    top: note("top"),
    connect: note("connect"),
    jobs: note("jobs"),
    cleanJobs: note("cleanJobs"),
    sparkLauncher: note("sparkLauncher"),
    sparkPack: note("sparkPack"),
    emrRender: note("emrRender"),
  };
  const quiet = { writeErr: () => {}, writeOut: () => {} };
  const acme = createProgram(actions, "1.2.3").configureOutput(quiet);
  for (const command of acme.commands) command.configureOutput(quiet);
  await acme.parseAsync(words, { from: "user" });
  return call;
}

it("parses each command with its arguments and flags", async () => {
  expect(await called("env", "a")).toEqual(["env", "a"]);
  expect(await called("env")).toEqual(["env", "default"]);
  expect(await called("list", "--json")).toEqual(["list", { json: true }]);
  expect(await called("runs", "--all")).toEqual(["runs", { all: true }]);
  expect(await called("log", "out", "17", "-f")).toEqual(["log", "out", 17, { follow: true }]);
  expect(await called("debug", "--inspect", "a", "0")).toEqual([
    "debug",
    "a",
    0,
    { inspect: true },
  ]);
  expect(await called("log", "job.sh", "--index", "3")).toEqual([
    "log",
    "job.sh",
    undefined,
    { index: 3 },
  ]);
  await expect(called("log", "job.sh", "2", "--index", "3")).rejects.toThrow(/either/);
  await expect(called("debug", "out", "1.5")).rejects.toThrow(/the column call/);
  expect(await called("status", "a")).toEqual(["status", "a", {}]);
  expect(await called("jobs", "--json")).toEqual(["jobs", { json: true }]);
  expect(await called("jobs", "clean")).toEqual(["cleanJobs", undefined, {}]);
  expect(await called("jobs", "clean", "a", "-y")).toEqual(["cleanJobs", "a", { yes: true }]);
  expect(await called("spark", "launcher")).toEqual(["sparkLauncher"]);
  const flags = ["--as", "b", "--ssh-config", "f"];
  expect(await called("connect", "ada@login", "a", ...flags)).toEqual([
    "connect",
    "ada@login",
    "a",
    { as: "b", sshConfig: "f" },
  ]);
  expect(await called("spark", "pack", "a.tgz", "--node", "22")).toEqual([
    "sparkPack",
    "a.tgz",
    { from: ".", node: "22" },
  ]);
  await expect(called("connect")).rejects.toThrow(/missing required argument/);
  await expect(called("dance")).rejects.toThrow(/unknown command/);
});

it.each(["--report", "--table"])("shows where the folder goes when it follows %s", async (flag) => {
  let printed = "";
  const acme = createProgram({} as Actions, "1.2.3");
  for (const command of acme.commands) {
    command.configureOutput({ writeErr: (text) => (printed += text) });
  }
  await expect(acme.parseAsync(["results", flag, "out"], { from: "user" })).rejects.toThrow();
  expect(printed).toContain("with the folder first");
});

it("lists clusters in columns", () => {
  const text = clusterListText([
    { name: "a", state: "alive", address: "tls://127.0.0.1:8786", note: "process 1" },
    { name: "longer", state: "no scheduler", address: null, note: "" },
  ]);
  expect(text).toBe(
    "a       alive         tls://127.0.0.1:8786  process 1\nlonger  no scheduler  -\n",
  );
});

it("formats a cluster's status", () => {
  const numbers = {
    clients: 1,
    threads: 4,
    workerCount: 2,
    tasks: { processing: 9 },
    memory: { usedBytes: 3 * 2 ** 20, limitBytes: 2 ** 30 },
    functions: [{ name: "f", made: 10, open: 3, failed: 2, states: { erred: 2, processing: 2 } }],
  };
  expect(statusText(numbers)).toBe(
    "2 workers with 4 threads, 4 busy, 3 MiB of 1,024 MiB of memory used, 1 client\n" +
      "f: 5 of 10 done, 2 running, 2 failed\n",
  );
  const idle = { ...numbers, functions: [], memory: { usedBytes: 0, limitBytes: null } };
  expect(statusText(idle)).toMatch(/, 0 MiB of memory used, 1 client\nno tasks\n$/);
});
