// Records the child processes and threads that the user's code starts, since their files are not observed.
import childProcess from "node:child_process";
import workerThreads from "node:worker_threads";
import { type HookContext, intercept } from "./node-intercept.js";

const firstWord = (command: unknown): string => /\S+/.exec(String(command))?.[0] ?? "sh";

/** The program in the options that every asynchronous function of `child_process` passes on. */
function spawnedProgram([options]: unknown[]): string {
  const { file, args } = options as { file: string; args?: string[] };
  return file === "/bin/sh" && args?.[1] === "-c" ? firstWord(args[2]) : file;
}

export function hookGaps({ recording, findCaller }: HookContext): void {
  function hook(holder: object, name: string, reason: string, nameIn: (args: unknown[]) => string) {
    intercept(holder, name, (args, proceed, trap) => {
      if (recording.isOn && recording.counts(findCaller(trap))) {
        const path = recording.quietly(() => nameIn(args).replaceAll("\0", "")) ?? "node";
        recording.add({ kind: `G ${reason}`, path });
      }
      return proceed();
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
