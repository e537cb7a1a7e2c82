// Reads scripts for the searches of the files and variables that they name. Those go by words, so all that they need
// to know of a language is in the table `languages`: its comments, and where a name may lack its extension.
import { readFileSync } from "node:fs";
import { orElse } from "@acme/runtime/values";
import { scriptSearchLimits } from "../limits.js";
import { stampOf } from "../today/file-stamp.js";
import { readStart } from "../today/software.js";

interface Language {
  /** Matches the name of a script, or else its first line. */
  readonly mark: RegExp;
  readonly comment: RegExp;
  /** The parts of a script that name files without these endings. */
  readonly bare?: readonly [parts: RegExp, endings: readonly string[]];
}

const pythonEndings = [".py", "/__init__.py", "/__main__.py"];

const languages = {
  shell: {
    mark: /\.(?:ba|z|k)?sh$|^#!.*\b(?:ba|da|z|k)?sh\b/i,
    comment: /(?<!\S)#.*/,
    bare: [/\b(?:from \S+ )?import .*|\s-m\s+\S+|stata.*/g, [...pythonEndings, ".do"]],
  },
  r: { mark: /\.(?:r|rmd|qmd)$|^#!.*\bRscript\b/i, comment: /#.*/ },
  python: {
    mark: /\.py$|^#!.*\bi?python/i,
    comment: /#.*/,
    bare: [/\b(?:from\s+\S+\s+)?import\b\s*(?:\([^)]*|(?:\\\r?\n|[^\n;])*)/g, pythonEndings],
  },
  julia: { mark: /\.jl$|^#!.*\bjulia\b/i, comment: /#=[\s\S]*?=#|#.*/ },
  matlab: { mark: /\.m$|^#!.*\boctave/i, comment: /^[ \t]*[%#]\{[\s\S]*?^[ \t]*[%#]\}|[%#].*/ },
  perl: {
    mark: /\.p[lm]$|^#!.*\bperl/i,
    comment: /^=[a-z][\s\S]*?^=cut|(?<!\$)#.*/,
    bare: [/\b(?:use|require)\s[^;]*/g, [".pm"]],
  },
  ruby: {
    mark: /\.rb$|^#!.*\bruby/i,
    comment: /^=begin[\s\S]*?^=end|#.*/,
    bare: [/\brequire.*/g, [".rb"]],
  },
  node: {
    mark: /\.[cm]?[jt]s$|^#!.*\b(?:node|tsx|deno|bun)\b/i,
    comment: /\/\*[\s\S]*?\*\/|\/\/.*/,
    bare: [
      /(?<=\b(?:from|import|require)[\s(]*["'`])[./].*?(?=(?:\.js)?["'`])/g,
      [".js", ".ts", ".mjs", ".cjs", "/index.js", "/index.ts"],
    ],
  },
  stata: {
    mark: /\.a?do$/i,
    comment: /\/\*[\s\S]*?\*\/|^[ \t]*\*.*|(?<!\S)\/\/.*/,
    bare: [/\b(?:do|run|include)\s.*/g, [".do"]],
  },
} as const satisfies Record<string, Language>;

type LanguageName = keyof typeof languages;

/** @internal A script without its comments. */
export interface ScriptText {
  readonly path: string;
  readonly text: string;
  readonly language: LanguageName | undefined;
}

/** Returns an empty string if the file is too large or unreadable. Read errors surface when the script runs. */
export function readScriptText(path: string): string {
  const isSmall = (stampOf(path)?.bytes ?? 0) <= scriptSearchLimits.readBytes;
  return isSmall ? orElse(() => readFileSync(path, "utf8"), "") : "";
}

/** A SIF image is no script, although it starts like one so that it can be executed. */
const firstLine = (path: string): string =>
  path.endsWith(".sif")
    ? ""
    : readStart(path, scriptSearchLimits.firstLineBytes).toString("latin1").replace(/\n.*/s, "");

/** @param fallback - the language if neither the extension nor a shebang tells it */
export function readScript(path: string, fallback?: LanguageName): ScriptText {
  const names = Object.keys(languages) as LanguageName[];
  const find = (text: string) => names.find((name) => languages[name].mark.test(text));
  const language = find(path) ?? find(/^#!.*/.exec(firstLine(path))?.[0] ?? "") ?? fallback;
  const text = readScriptText(path);
  return { path, language, text: language ? withoutComments(text, language) : text };
}

export function withoutComments(text: string, language: LanguageName): string {
  // Match string literals too, so that comment markers inside them are ignored.
  const literal = /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/;
  const pattern = new RegExp(`${literal.source}|(${languages[language].comment.source})`, "gm");
  return text.replace(pattern, (part, comment) => (comment ? " " : part));
}

export const bareNamesOf = (language: LanguageName | undefined): Language["bare"] =>
  language && (languages[language] as Language).bare;

export const hasScriptExtension = (name: string): boolean =>
  /\.(?:r|[rq]md|py|(?:ba|z|k)?sh|m|jl|p[lm]|rb|[cm]?[jt]s|awk|a?do|sas|stan|lua|tcl)$/i.test(name);

export const isScript = (path: string): boolean =>
  hasScriptExtension(path) || firstLine(path).startsWith("#!");

export const isProgram = (path: string): boolean => firstLine(path).startsWith("\x7fELF");
