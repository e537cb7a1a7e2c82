// Finds the files that a shell script sources, runs and writes, where their names are literal. `shellMentions` reads
// a whole script, `mentionsOf` one command with its redirections, and `commandMentions` only a program and its
// arguments.
import { basename } from "node:path";
import { type LanguageName, type Mention, runtimeMarker } from "./script-places.js";
import { readCommands, type ShellCommand } from "./shell-commands.js";

/** The known interpreters, with their language and the option that introduces inline code. */
const interpreters: readonly (readonly [name: RegExp, LanguageName, inlineFlag: RegExp])[] = [
  [/^(?:ba|da|z|k)?sh$/, "shell", /^-[a-z]*c$/],
  [/^(?:Rscript|R)$/, "r", /^-e$/],
  [/^i?python[\d.]*$/, "python", /^-c$/],
  [/^julia$/, "julia", /^(?:-e|--eval)$/],
  [/^(?:matlab|octave(?:-cli)?)$/, "matlab", /^(?:-batch|-r|--eval)$/],
  [/^perl$/, "perl", /^-[a-z]*e$/],
  [/^ruby$/, "ruby", /^-[a-z]*e$/],
  [/^(?:node|tsx|deno|bun)$/, "node", /^(?:-e|--eval)$/],
  [/^x?stata(?:-[ms][pe])?$/, "stata", /^$/],
];

export const findInterpreter = (word: string) =>
  interpreters.find(([name]) => name.test(basename(word)));

/** Programs that run the command among their arguments. */
const launchers = new Set([
  ...["exec", "command", "time", "env", "nice", "nohup", "timeout", "stdbuf", "taskset", "xargs"],
  ...["parallel", "srun", "mpirun", "mpiexec", "xvfb-run", "singularity", "apptainer", "npx"],
  ...["conda", "mamba", "micromamba", "uv", "poetry", "pixi"],
]);

/** Stands for the script itself. */
export const scriptSelf = "$0";

/** Returns the file references in a shell script, whose environment is not known. */
export function shellMentions(script: string): Mention[] {
  const mentions: Mention[] = [];
  const variables = new Map([
    ["0", scriptSelf],
    ["BASH_SOURCE", scriptSelf],
    ["HOME", "~"],
    ["PWD", "."],
  ]);
  const onCommand = (command: ShellCommand) => void mentions.push(...mentionsOf(command));
  readCommands(script, { variables, hasEnvironment: false, onCommand });
  const libraries = variables.get("PYTHONPATH")?.split(":") ?? [];
  return [...libraries.map((name) => ({ action: "enters", name }) as const), ...mentions];
}

/** Returns the file references of one command. A here-document that is passed to an interpreter is code. */
export function mentionsOf({ words, outputs, hereDocuments }: ShellCommand): Mention[] {
  const language = words.map(findInterpreter).find(Boolean)?.[1];
  return [
    ...hereDocuments.flatMap((text): Mention[] =>
      language === undefined ? [] : [{ action: "evaluates", text, language }],
    ),
    ...outputs.map((name): Mention => ({ action: "writes", name })),
    ...commandMentions(words),
  ];
}

/** Returns the file references in a program and its arguments. */
export function commandMentions([program, ...args]: readonly string[]): Mention[] {
  if (program === undefined) return [];
  const [first = ""] = args;
  if (program === "source" || program === ".") {
    return [{ action: "loads", name: first, language: "shell" }];
  }
  if (program === "cd" || program === "pushd") return [{ action: "enters", name: first }];
  // A variable such as $PYTHON is also treated as a launcher.
  if (launchers.has(basename(program)) || program === runtimeMarker) {
    const at = args.findIndex((word) => findInterpreter(word) || /^[^-=]*(?:\/|\.\w+$)/.test(word));
    const isImage = /\.(?:sif|simg)$/.test(args[at] ?? "");
    if (isImage) return commandMentions([program, ...args.slice(at + 1)]);
    const [word = "", ...rest] = at < 0 ? [] : args.slice(at);
    return findInterpreter(word)
      ? commandMentions([word, ...rest])
      : [{ action: "runs", name: word }];
  }
  const interpreter = findInterpreter(program);
  if (interpreter !== undefined) {
    // `R CMD BATCH fit.R fit.out` writes its last argument.
    const [, output] = args[1] === "BATCH" ? args.slice(2).filter((word) => word[0] !== "-") : [];
    const writeMentions = output === undefined ? [] : [{ action: "writes", name: output } as const];
    return [...findInterpretedScript(args, interpreter[1], interpreter[2]), ...writeMentions];
  }
  const written = writtenFiles(program, args).map((name) => ({ action: "writes", name }) as const);
  if (/^g?awk$/.test(program) && first === "-f") return [{ action: "loads", name: args[1] ?? "" }];
  return program.includes("/") ? [{ action: "runs", name: program }] : written;
}

/** Finds the script among an interpreter's arguments. Later arguments are the script's data and are ignored. */
function findInterpretedScript(
  args: readonly string[],
  language: LanguageName,
  inlineFlag: RegExp,
): Mention[] {
  for (const [at, word] of args.entries()) {
    const next = args[at + 1] ?? "";
    if (inlineFlag.test(word)) return [{ action: "evaluates", text: next, language }];
    if (language === "python" && word === "-m") {
      return [{ action: "imports", name: `${next}.__main__`, dots: 0 }];
    }
    const name = word.replace(/^--file=/, "");
    const isOptionValue = /^-[A-Za-z]$|^--[\w-]+$/.test(args[at - 1] ?? "") && !/[./]/.test(name);
    if (name.startsWith("-") || isOptionValue || /^(?:CMD|BATCH|do|run)$/.test(name)) continue;
    return [{ action: "loads", name, language }];
  }
  return [];
}

function writtenFiles(program: string, args: readonly string[]): readonly string[] {
  if (program === "tee") return args;
  if (program === "sed") return args.some((word) => /^(?:-i|--in-place)/.test(word)) ? args : [];
  return /^(?:cp|mv|ln|install|rsync)$/.test(program) ? args.slice(-1) : [];
}
