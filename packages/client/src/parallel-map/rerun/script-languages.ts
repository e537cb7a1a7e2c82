// Finds a script's references to other scripts by pattern matching, for `follow-scripts.ts`. Builders of rules come
// first. The table `languages` then gives each language's extensions, comments and rules, and `findMentions` applies
// it.
import { scriptLimits } from "@acme/calls";
import { type LanguageName, type Mention, runtimeMarker } from "./script-places.js";
import { scriptSelf, shellMentions } from "./shell-scripts.js";

interface Language {
  readonly extension: RegExp;
  readonly comment: RegExp;
  /** Suffixes that a reference may omit. */
  readonly endings?: readonly string[];
  /** If true, relative names are resolved against the script's folder instead of the working directory. */
  readonly isRelativeToScript?: true;
  readonly rules: readonly Rule[];
}

/** Finds references in source text from which comments have been removed. */
type Rule = (text: string) => Mention[];

const stringLiteral = /"((?:\\.|[^"\\\n])*)"|'((?:\\.|[^'\\\n])*)'/g;

/** Splits the arguments that begin at `start`, up to the closing parenthesis or the end of the statement. */
function argumentsAt(text: string, start: number, isEnclosed: boolean): string[] {
  const parsedArgs = [""];
  let depth = 0;
  const rest = text.slice(start, start + scriptLimits.argumentChars);
  for (const [part] of rest.matchAll(new RegExp(`${stringLiteral.source}|[^]`, "g"))) {
    if (/^[([]$/.test(part)) depth += 1;
    if (/^[)\]]$/.test(part)) depth -= 1;
    if (depth < 0 || (depth === 0 && !isEnclosed && /^[;\n]$/.test(part))) break;
    if (depth === 0 && part === ",") parsedArgs.push("");
    else parsedArgs[parsedArgs.length - 1] += part;
  }
  return parsedArgs.map((one) => one.trim());
}

const extractLiterals = (expression: string): string[] =>
  Array.from(expression.matchAll(stringLiteral), ([, double, single]) =>
    (double ?? single ?? "").replaceAll(/[$#]\{[^}]*\}|\$\([^)]*\)|\$[\w:]+/g, runtimeMarker),
  );

/** Derives a path from an expression such as `file.path(dir, "R", "fit.R")`. */
function pathFromExpression(expression: string): string {
  if (/^(?:__file__|__FILE__|@__FILE__|__filename|\$0)$/.test(expression)) return scriptSelf;
  const parts = extractLiterals(expression);
  if (parts.length === 0) return "";
  const name = parts.join(/\b(?:paste0|strcat)\(/.test(expression) ? "" : "/");
  const startsLiteral = /^(?:\w+\s*=\s*)?(?:[\w.:]+\(\s*)*["']/.test(expression);
  return startsLiteral && !/__dir__|__FILE__/.test(expression) ? name : `${runtimeMarker}/${name}`;
}

/**
 * Returns the arguments of each call that matches `start`. The pattern must include the opening
 * parenthesis, if there is one.
 */
const findCallArguments = (start: RegExp, text: string): string[][] =>
  Array.from(text.matchAll(new RegExp(`(?<![\\w.$])(?:${start.source})`, "gm")), (match) =>
    argumentsAt(text, match.index + match[0].length, match[0].endsWith("(")),
  );

/** Finds a named file argument, such as `file = …` in R. */
const fileArgument = (args: readonly string[]): string | undefined =>
  args.find((one) => /^(?:file|input|con|to)\s*=/.test(one));

/** Creates a rule for functions whose first argument names a file or folder. */
const pathRule =
  (action: "loads" | "enters", start: RegExp): Rule =>
  (text) =>
    findCallArguments(start, text).map((args) => {
      return { action, name: pathFromExpression(fileArgument(args) ?? args[0] ?? "") };
    });

/** Creates a rule for functions that write a file. `target` selects the argument that names it. */
const writeRule =
  (start: RegExp, target: (args: readonly string[]) => string | undefined): Rule =>
  (text) =>
    findCallArguments(start, text).map((args) => ({
      action: "writes",
      name: pathFromExpression(target(args) ?? ""),
    }));

/** The rule for `open(name, "w")` and similar calls. */
const openRule = writeRule(/(?:File\.)?f?open\s*\(/, ([name, mode = ""]) =>
  /^(?:mode\s*=\s*)?["'](?:[wax]|r\+)/.test(mode) ? name : undefined,
);

/** Creates a rule for functions that run a command, given as one string or as separate words. */
const commandRule =
  (start: RegExp): Rule =>
  (text) =>
    findCallArguments(start, text).map((args) => {
      const command = args.join(" ").replace("sys.executable", '"python"');
      return { action: "evaluates", text: extractLiterals(command).join(" "), language: "shell" };
    });

/** Creates a rule that passes the first capture group of each match to `mention`. */
const regexRule =
  (statement: RegExp, mention: (capture: string) => Mention): Rule =>
  (text) =>
    Array.from(text.matchAll(statement), ([, capture = ""]) => mention(capture));

const loadMention = (name: string): Mention => ({ action: "loads", name });
const shellMention = (text: string): Mention => ({ action: "evaluates", text, language: "shell" });

const importStatements =
  /(?:^|[;:])[ \t]*(?:from[ \t]+(\.*)([\w.]*)[ \t]+)?import[ \t]*(\([^)]*\)|[ \t][^\n;#]+)/gm;

const pythonImports: Rule = (text) =>
  [...text.replaceAll(/\\\r?\n/g, " ").matchAll(importStatements)].flatMap((statement) => {
    const [, dots = "", from, list = ""] = statement;
    const names = list.split(",").flatMap((item) => /[\w.]+/.exec(item)?.[0] ?? []);
    // In `from a import b`, `b` may be a submodule.
    const modules = from === undefined ? names : ["", ...names].map((name) => `${from}.${name}`);
    return modules.map((name) => ({ action: "imports", name, dots: dots.length }) as const);
  });

/** The rule for `addpath("a", genpath("b"))` and its command form, `addpath a b`. */
const addpathRule: Rule = (text) => [
  ...findCallArguments(/addpath\s*\(/, text)
    .flat()
    .map((one): Mention => {
      const name = /\bpwd\s*\)*$/.test(one) ? "." : pathFromExpression(one);
      return { action: "enters", name, withSubfolders: /\bgenpath\b/.test(one) };
    }),
  ...Array.from(text.matchAll(/(?:^|[;,])[ \t]*addpath[ \t]+([^(;,\n][^;,\n]*)/gm))
    .flatMap(([, words = ""]) => words.replaceAll(/["']/g, "").trim().split(/\s+/))
    .map((name): Mention => ({ action: "enters", name })),
];

/**
 * Treats every identifier as a possible call, even inside strings, since `feval` and `arrayfun` accept
 * function names as strings.
 */
const matlabCalls: Rule = (text) => [
  { action: "calls", names: [...new Set(text.match(/(?<![\w./])[A-Za-z]\w*(?:\.[A-Za-z]\w*)*/g))] },
];

export const languages: Readonly<Record<LanguageName, Language>> = {
  shell: { extension: /\.(?:sh|bash|zsh|ksh)$/i, comment: /(?<!\S)#.*/, rules: [shellMentions] },
  r: {
    extension: /\.(?:r|rmd|qmd)$/i,
    comment: /#.*/,
    rules: [
      pathRule("enters", /setwd\s*\(/),
      pathRule("loads", /(?:source|sys\.source|sourceCpp|source_python|render|knit)\s*\(/),
      commandRule(/system2?\s*\(/),
      writeRule(
        /(?:writeLines|dump|dput|file\.copy)\s*\(/,
        (args) => fileArgument(args) ?? args[1],
      ),
      writeRule(/cat\s*\(/, fileArgument),
    ],
  },
  python: {
    extension: /\.py$/i,
    comment: /#.*/,
    rules: [
      pathRule("enters", /sys\.path\.(?:append\s*\(|insert\s*\(\s*\d+\s*,)/),
      pythonImports,
      pathRule("loads", /(?:runpy\.)?run_path\s*\(|exec\s*\(\s*open\s*\(/),
      commandRule(/(?:subprocess\.\w+|os\.system)\s*\(/),
      openRule,
    ],
  },
  julia: {
    extension: /\.jl$/i,
    comment: /#=[\s\S]*?=#|#.*/,
    isRelativeToScript: true,
    rules: [pathRule("loads", /includet?\s*\(/), regexRule(/`([^`\n]+)`/g, shellMention), openRule],
  },
  matlab: {
    extension: /\.m$/i,
    comment: /^[ \t]*[%#]\{[\s\S]*?^[ \t]*[%#]\}|[%#].*/,
    endings: [".m"],
    rules: [
      pathRule("enters", /cd\s*\(/),
      addpathRule,
      matlabCalls,
      pathRule("loads", /(?:run|source)\s*\(/),
      regexRule(/(?:^|[;,])[ \t]*(?:run|source)[ \t]+["']?([\w./-]+)/gm, loadMention),
      commandRule(/system\s*\(/),
      openRule,
    ],
  },
  perl: {
    extension: /\.p[lm]$/i,
    comment: /^=[a-z][\s\S]*?^=cut|(?<!\$)#.*/,
    rules: [
      pathRule("enters", /use\s+lib\s+/),
      pathRule("loads", /(?:require|do)\s*(?:\(|(?=["']))/),
      regexRule(/\b(?:use|require)\s+([A-Z][\w:]*)/g, (name) => {
        return loadMention(`${name.replaceAll("::", "/")}.pm`);
      }),
      commandRule(/system\s*\(/),
    ],
  },
  ruby: {
    extension: /\.rb$/i,
    comment: /^=begin[\s\S]*?^=end|#.*/,
    endings: [".rb"],
    rules: [
      regexRule(/\brequire_relative[\s(]*["']([^"'\n]+)/g, (name) =>
        loadMention(`${runtimeMarker}/${name}`),
      ),
      pathRule("loads", /(?:require|load)(?:\s*\(|[ \t]+)/),
      commandRule(/system\s*\(/),
      openRule,
    ],
  },
  node: {
    extension: /\.[cm]?[jt]s$/i,
    comment: /\/\*[\s\S]*?\*\/|\/\/.*/,
    endings: [".js", ".ts", ".mjs", ".cjs", "/index.js", "/index.ts"],
    isRelativeToScript: true,
    rules: [
      regexRule(/\b(?:from|import|require)[\s(]*["'`](\.{0,2}\/[^"'`\n]+)/g, loadMention),
      // TypeScript lets `./x.js` mean x.ts.
      regexRule(/\bfrom\s*["'](\.{1,2}\/[^"'\n]+)\.js["']/g, loadMention),
      commandRule(/(?:\w+\.)?(?:exec|execFile|spawn)(?:Sync)?\s*\(/),
    ],
  },
  stata: {
    extension: /\.a?do$/i,
    comment: /\/\*[\s\S]*?\*\/|^[ \t]*\*.*|(?<!\S)\/\/.*/,
    endings: [".do"],
    rules: [
      regexRule(/^[ \t]*(?:\w+:?[ \t]+)*?(?:do|run|include)[ \t]+("[^"\n]+"|[^\s,]+)/gm, (word) => {
        return loadMention(
          word.replaceAll('"', "").replaceAll(/\$\{?\w+\}?|`\w+'/g, runtimeMarker),
        );
      }),
    ],
  },
};

/** Returns a script's references to other files, in the order in which they must be processed. */
export function findMentions(text: string, language: LanguageName): Mention[] {
  // The shell's parser knows its comments, also beside strings of several lines.
  const code = language === "shell" ? text : withoutComments(text, language);
  return languages[language].rules.flatMap((rule) => rule(code));
}

export function withoutComments(text: string, language: LanguageName): string {
  const { comment } = languages[language];
  // Match string literals too, so that comment markers inside them are ignored.
  const literalOrComment = new RegExp(`${stringLiteral.source}|(${comment.source})`, "gm");
  return text.replace(literalOrComment, (part, _double, _single, commentText) =>
    commentText ? " " : part,
  );
}
