// acme cannot see the files that a JavaScript call's child processes and threads use. So `hookGaps` records each
// one that the user's code starts as a "gap": a reason why the call's list of dependencies may be incomplete.

import childProcess from "node:child_process";
import { resolve } from "node:path";
import workerThreads from "node:worker_threads";
import { scriptText, variablesNamedIn } from "@acme/changes/records";
import { type HookContext, intercept } from "./node-intercept.js";
import { namesIn } from "./overwrites/core/named-files.js";

const firstWord = (command: unknown): string => /\S+/.exec(String(command))?.[0] ?? "sh";

/** The program in the options that every asynchronous function of `child_process` passes on. */
function spawnedProgram([options]: unknown[]): string {
  const { file, args } = options as { file: string; args?: string[] };
  return file === "/bin/sh" && args?.[1] === "-c" ? firstWord(args[2]) : file;
}

/** The words in the arguments of a function of `child_process`, and the paths that they name. */
function commandOf(args: readonly unknown[]): { words: string[]; paths: string[] } {
  const options = args.find(
    (one) => typeof one === "object" && one !== null && !Array.isArray(one),
  );
  const { cwd, args: rest = [] } = Object(options) as { cwd?: string; args?: unknown[] };
  const words = [...args.flat(), ...rest].filter((one) => typeof one === "string");
  return { words, paths: namesIn(words).map((name) => resolve(cwd ?? "", name)) };
}

function variablesOf(args: readonly unknown[]): Set<string> {
  const { words, paths } = commandOf(args);
  const text = [...words, ...paths.map(scriptText)].join("\n");
  return variablesNamedIn(text, (name) => Object.hasOwn(process.env, name));
}

export function hookGaps({ recording, findCaller }: HookContext): void {
  function hook(holder: object, name: string, reason: string, nameIn: (args: unknown[]) => string) {
    intercept(holder, name, (args, proceed, trap, self) => {
      if (!recording.isOn || !recording.counts(findCaller(trap))) return proceed();
      const path = recording.quietly(() => nameIn(args).replaceAll("\0", "")) ?? "node";
      recording.add({ kind: `G ${reason}`, path });
      if (reason !== "child") return proceed();
      // A child is taken to read the files that it is told of, which another call may overwrite meanwhile.
      recording.reads.push(...(recording.quietly(() => commandOf(args).paths) ?? []));
      for (const name of recording.quietly(() => variablesOf(args)) ?? [])
        recording.add({ kind: "V", path: name });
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
