// Runs the program of one call attached to the user's terminal, for `acme debug`, and formats the
// equivalent shell command. Placeholders are filled and the result is parsed as on a worker.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { onAbort } from "@acme/runtime";
import { shellQuote, threadVariables } from "@acme/runtime/text";
import { programContext } from "../task-context.js";
import { programLimits } from "./command-errors.js";
import { watchDeclaredFiles } from "./declared-files.js";
import { ProgramOutput } from "./program-output.js";
import {
  assertFolderExists,
  type CommandSpec,
  type ProgramCall,
  readResult,
  startError,
} from "./program-result.js";
import { fillCall, getBuiltinValues, resolveCommand } from "./run-command.js";
import { give, type ProgramEnd, type ProgramStart } from "./start-program.js";

type ProgramCommand = Pick<ProgramStart, "program" | "args" | "env">;

interface AttachOptions {
  /** Terminates the program when aborted. */
  readonly stop: AbortSignal;
  /** Receives the equivalent shell command before the program starts. */
  readonly onLine: (line: string) => void;
}

/** @throws the same errors as `runCommand`, except that there is no timeout */
export async function runAttachedProgram(
  spec: CommandSpec,
  inputs: readonly unknown[],
  { stop, onLine }: AttachOptions,
): Promise<unknown> {
  const builtins = getBuiltinValues(programContext());
  // Disable logging, so that the run's own log file stays unchanged.
  const call = { ...fillCall(spec, inputs, builtins), log: undefined };
  const command = await resolveCommand(call);
  onLine(shellLine(call, command));
  assertFolderExists(call);
  const checkOutputs =
    spec.files && watchDeclaredFiles(spec.files, { inputs, facts: builtins, folder: call.folder });
  const output = new ProgramOutput(call, () => {});
  const exitStatus = await runToEnd(call, command, output.listeners.onOutput, stop);
  const { text, fault } = output;
  // The next message begins on a line of its own.
  if (process.stdout.isTTY && /[^\n]$/.test(text.slice(-1))) process.stdout.write("\n");
  const value = readResult(call, exitStatus, { text, fault });
  checkOutputs?.();
  return value;
}

/** Formats a call as a shell command. It uses a subshell, so pasting it does not change the user's directory. */
function shellLine(
  { folder, stdin, env: callEnv }: Pick<ProgramCall, "folder" | "stdin" | "env">,
  { program, args, env }: ProgramCommand,
): string {
  const names = new Set([...threadVariables, ...Object.keys(callEnv)]);
  const variables = [...names].flatMap((name) => (name in env ? `${name}=${env[name]}` : []));
  // `env` also keeps the shell from taking a builtin or an alias in place of the program.
  const line = ["env", ...variables, program, ...args].map(shellQuote).join(" ");
  const input = stdin === undefined ? "" : `printf %s ${shellQuote(stdin)} | `;
  return `(cd ${shellQuote(folder)} && ${input}${line})`;
}

/** Runs the program until it exits. If standard output is the result, it is both captured and echoed. */
async function runToEnd(
  call: ProgramCall,
  { program, args, env }: ProgramCommand,
  onOutput: ProgramStart["onOutput"],
  stop: AbortSignal,
): Promise<ProgramEnd> {
  const input = call.stdin === undefined ? "inherit" : "pipe";
  const output = call.spec.output === "none" ? "inherit" : "pipe";
  const child = spawn(program, args, { cwd: call.folder, env, stdio: [input, output, "inherit"] });
  if (child.pid === undefined) throw startError(call, (await once(child, "error"))[0]);
  if (child.stdin !== null) give(child.stdin, call.stdin);
  child.stdout?.on("data", onOutput).pipe(process.stdout, { end: false });
  const stopListening = onAbort(stop, () => {
    child.kill("SIGTERM");
    setTimeout(() => child.kill("SIGKILL"), programLimits.gracePeriodMs).unref();
  });
  const closed = once(child, "close");
  const [exitCode, signal] = await once(child, "exit");
  stopListening();
  // A daemon started by the program may keep the stream open forever.
  await Promise.race([closed, sleep(programLimits.daemonMs, undefined, { ref: false })]);
  return { exitCode: exitCode ?? undefined, signal: signal ?? undefined };
}
