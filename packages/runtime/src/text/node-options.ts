// Detects tsx in Node's options. Threads and processes that run user code must load tsx if the program did.
// All others start a third of a second faster without it.

const preloadPattern = /^--(?:import|require)(?:=|$)|^-r$/;
/** Matches `tsx`, `tsx/esm`, and the files that the `tsx` command preloads. */
const tsxPattern = /^tsx(?:\/(?:esm|cjs))?$|[\\/]tsx[\\/]dist[\\/](?:preflight\.cjs|loader\.mjs)$/;

/**
 * Reports whether Node options load tsx. A thread can omit tsx only if it is `"alone"`: another preload may
 * be TypeScript, and a thread rejects V8 flags in explicitly passed options.
 *
 * @example
 * ```ts
 * tsxIn(["--import", "tsx"]); // "alone"
 * tsxIn(["--import", "tsx", "--import", "./tracing.ts"]); // "among-others"
 * ```
 */
export function tsxIn(options: readonly string[]): "absent" | "alone" | "among-others" {
  let hasTsx = false;
  let hasOthers = false;
  for (let i = 0; i < options.length; i++) {
    const option = options[i] as string;
    const [name] = preloadPattern.exec(option) ?? [];
    const module = name && (name.endsWith("=") ? option.slice(name.length) : options[++i]);
    if (tsxPattern.test(module ?? "")) hasTsx = true;
    else hasOthers = true;
  }
  if (!hasTsx) return "absent";
  return hasOthers ? "among-others" : "alone";
}
