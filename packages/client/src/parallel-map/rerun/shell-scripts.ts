// Finds the files that a shell script sources, runs and writes, where their names are literal.
import { basename } from "node:path";
import { type LanguageName, type Mention, runtimeMarker } from "./script-places.js";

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

/** Words after which a command begins. */
const keywordPattern = /^(?:if|then|elif|else|while|until|do|!|\{|export|local|readonly|declare)$/;

/** Programs that run the command among their arguments. */
const launchers = new Set([
  ...["exec", "command", "time", "env", "nice", "nohup", "timeout", "stdbuf", "taskset", "xargs"],
  ...["parallel", "srun", "mpirun", "mpiexec", "xvfb-run", "singularity", "apptainer", "npx"],
  ...["conda", "mamba", "micromamba", "uv", "poetry", "pixi"],
]);

/** Stands for the script itself. */
export const scriptSelf = "$0";

/** Lets a caller supply the script's variables, and see the words of each command. */
interface ShellReader {
  readonly variables: Map<string, string>;
  onCommand(words: readonly string[]): void;
}

const tokenPattern = /(?:"[^"]*"|'[^']*'|\\.|[^\s;&|()<>"'\\])+|>+[|&]?|[;&|()\n]/g;
const hereDocumentPattern = /<<-?[ \t]*(["']?)(\w+)\1(.*)\n([\s\S]*?)\n\t*\2$/gm;

/** Returns the file references in a shell script whose comments have been removed. */
export function shellMentions(script: string, reader?: ShellReader): Mention[] {
  const mentions: Mention[] = [];
  const variables =
    reader?.variables ??
    new Map([
      ["0", scriptSelf],
      ["BASH_SOURCE", scriptSelf],
      ["HOME", "~"],
      ["PWD", "."],
    ]);
  let words: string[] = [];
  let isRedirected = false;
  const text = withoutSubstitutions(withoutHereDocuments(script, mentions));
  for (const [token] of `${text.replaceAll(/\\\r?\n/g, " ")}\n`.matchAll(tokenPattern)) {
    if (/^[;&|()\n]$/.test(token)) {
      reader?.onCommand(words);
      mentions.push(...commandMentions(words));
      words = [];
    } else if (!token.startsWith(">")) {
      const word = expandVariables(token, variables);
      const [, variable, value = ""] = (words.length === 0 && /^(\w+)=(.*)/s.exec(word)) || [];
      if (isRedirected) mentions.push({ action: "writes", name: word });
      else if (variable !== undefined) variables.set(variable, value);
      else if (words.length > 0 || !keywordPattern.test(word)) words.push(word);
    }
    isRedirected = token.startsWith(">");
  }
  const libraries = variables.get("PYTHONPATH")?.split(":") ?? [];
  return [...libraries.map((name) => ({ action: "enters", name }) as const), ...mentions];
}

/** Removes here-documents. Those passed to an interpreter are added to `mentions` as code. */
function withoutHereDocuments(script: string, mentions: Mention[]): string {
  return script.replace(hereDocumentPattern, (...match: string[]) => {
    const [, , , rest = "", text = ""] = match;
    const start = Number(match[5]);
    const line = script.slice(script.lastIndexOf("\n", start) + 1, start);
    const language = line.split(/\s+/).map(findInterpreter).find(Boolean)?.[1];
    if (language !== undefined) mentions.push({ action: "evaluates", text, language });
    return rest;
  });
}

/**
 * Moves the commands in `$(…)` to the end of the script. `$(cd x && pwd)` and `$(realpath x)` are replaced
 * by `x`.
 */
function withoutSubstitutions(script: string): string {
  const innerCommands: string[] = [];
  const replace = (_: string, inParentheses?: string, inBackticks?: string) => {
    const command = inParentheses ?? inBackticks ?? "";
    const path = /^\s*(?:cd|realpath|readlink)\s+(?:-\S*\s+)*([^\s;&]+)/.exec(command)?.[1];
    if (path !== undefined) return path.replaceAll('"', "");
    innerCommands.push(command);
    return command.trim() === "pwd" ? "." : runtimeMarker;
  };
  let previousText = "";
  let text = script;
  while (text !== previousText)
    [previousText, text] = [text, text.replace(/\$\(([^()]*)\)|`([^`\n]*)`/g, replace)];
  return [text, ...innerCommands].join("\n");
}

function expandVariables(token: string, variables: ReadonlyMap<string, string>): string {
  const replace = (_: string, plain?: string, braced?: string) =>
    variables.get(plain ?? braced?.replace(/\[0\]$/, "") ?? "") ?? runtimeMarker;
  return token.replace(/'([^']*)'|"([^"]*)"|[^"']+/g, (part, literal?: string, quoted?: string) => {
    return literal ?? (quoted ?? part).replace(/\$(?:(\w+|[@*])|\{([^}]*)\})/g, replace);
  });
}

function commandMentions([program, ...args]: readonly string[]): Mention[] {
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
