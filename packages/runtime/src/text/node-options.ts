// Recognises tsx among the options of node: whoever runs a program's code has to load it as the program
// did, and all others save a third of a second without it. Looks at no process.

const preload = /^--(?:import|require)(?:=|$)|^-r$/;
/** `tsx`, `tsx/esm`, or the files by which the command `tsx` names itself. */
const ofTsx = /^tsx(?:\/(?:esm|cjs))?$|[\\/]tsx[\\/]dist[\\/](?:preflight\.cjs|loader\.mjs)$/;

/**
 * What these options of node say of tsx. Only `"alone"` can be left out for a thread: a second preload
 * may be TypeScript, and a thread that is given its options refuses those of V8.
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
    const [name] = preload.exec(option) ?? [];
    const module = name && (name.endsWith("=") ? option.slice(name.length) : options[++i]);
    if (ofTsx.test(module ?? "")) hasTsx = true;
    else hasOthers = true;
  }
  if (!hasTsx) return "absent";
  return hasOthers ? "among-others" : "alone";
}
