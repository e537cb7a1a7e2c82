// Recognises tsx among the options of node. It takes a third of a second in each thread that has it,
// and only those that run code of users need it. Starts nothing.

const preload = /^--(?:import|require)(?:=|$)|^-r$/;
/** `tsx`, `tsx/esm`, or the files by which the command `tsx` names itself. */
const ofTsx = /^tsx(?:\/(?:esm|cjs))?$|[\\/]tsx[\\/]dist[\\/](?:preflight\.cjs|loader\.mjs)$/;

/**
 * Whether these options of node load tsx and do nothing else. Beside others it cannot be left out: a
 * second preload may be TypeScript, and a thread that is given its options refuses those of V8.
 *
 * @example
 * ```ts
 * isOnlyTsx(["--import", "tsx"]); // true
 * isOnlyTsx(["--import", "tsx", "--import", "./tracing.ts"]); // false
 * ```
 */
export function isOnlyTsx(execArgv: readonly string[]): boolean {
  for (let i = 0; i < execArgv.length; i++) {
    const option = execArgv[i] as string;
    const [name] = preload.exec(option) ?? [];
    if (name === undefined) return false;
    const module = name.endsWith("=") ? option.slice(name.length) : execArgv[++i];
    if (!ofTsx.test(module ?? "")) return false;
  }
  return execArgv.length > 0;
}
