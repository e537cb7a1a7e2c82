// acme cannot see the files that a JavaScript call's child processes and threads use. So `hookGaps` records each
// one that the user's code starts as a "gap": a reason why the call's list of dependencies may be incomplete.
import childProcess from "node:child_process";
import { resolve } from "node:path";
import workerThreads from "node:worker_threads";
import { type HookContext, intercept } from "./node-intercept.js";
import { namesIn } from "./overwrites/core/named-files.js";

const firstWord = (command: unknown): string => /\S+/.exec(String(command))?.[0] ?? "sh";

/** The program in the options that every asynchronous function of `child_process` passes on. */
function spawnedProgram([options]: unknown[]): string {
  const { file, args } = options as { file: string; args?: string[] };
  return file === "/bin/sh" && args?.[1] === "-c" ? firstWord(args[2]) : file;
}

/** The paths that the arguments of a function of `child_process` name. */
function namedPaths(args: readonly unknown[]): string[] {
  const options = args.find(
    (one) => typeof one === "object" && one !== null && !Array.isArray(one),
  );
  const { cwd, args: words = [] } = Object(options) as { cwd?: string; args?: unknown[] };
  const commandLine = [...args.flat(), ...words].filter((one) => typeof one === "string");
  return namesIn(commandLine).map((name) => resolve(cwd ?? "", name));
}

export function hookGaps({ recording, findCaller }: HookContext): void {
  function hook(holder: object, name: string, reason: string, nameIn: (args: unknown[]) => string) {
    intercept(holder, name, (args, proceed, trap, self) => {
      if (!recording.isOn || !recording.counts(findCaller(trap))) return proceed();
      const path = recording.quietly(() => nameIn(args).replaceAll("\0", "")) ?? "node";
      recording.add({ kind: `G ${reason}`, path });
      if (reason !== "child") return proceed();
      // A child is taken to read the files that it is told of, which another call may overwrite meanwhile.
      recording.reads.push(...(recording.quietly(() => namedPaths(args)) ?? []));
      const markReads = recording.beginMarks([]) ?? (() => {});
      if (self instanceof childProcess.ChildProcess) {
        self.once("exit", markReads);
        return proceed();
      }
      try {
        return proceed();
      } finally {
        markReads();
      }
    });
  }
  hook(childProcess.ChildProcess.prototype, "spawn", "child", spawnedProgram);
  hook(childProcess, "execSync", "child", ([command]) => firstWord(command));
  for (const name of ["spawnSync", "execFileSync"])
    hook(childProcess, name, "child", ([program]) => String(program));
  hook(workerThreads, "Worker", "thread", ([script, options]) =>
    Object(options).eval || String(script).startsWith("data:") ? "Worker" : String(script),
  );
}
