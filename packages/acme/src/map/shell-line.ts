// Turns the line of `--command` with `--shell` into a script for bash. Each placeholder becomes a quoted
// reference to a variable or argument, so the shell never parses an input.
import { findEvaluatedInput } from "@acme/changes";
import { MapUsageError } from "../errors.js";

const placeholderPattern = String.raw`\{(?:\d+|[\p{L}_][\p{L}\p{M}\p{N}_]*)(?:\.[\p{L}\p{M}\p{N}_]+)*(?:\.\.\.)?\}`;
/** A placeholder with the plain text around it, so that the file `data/{0}.nii` is still watched. */
const valuePattern = String.raw`(?:[\w./-]*${placeholderPattern})+[\w./-]*`;
/** Matches one token: doubled braces (`literal`), shell syntax, a placeholder (`value`), or any one character. */
const tokenPattern = new RegExp(
  String.raw`(?<literal>\$?\{\{[^{}]*\}\})|\$\{[#!]?\w*:?[-=+?#%/]*|\$[\w(']\w*|~\w*/|(?<value>${valuePattern})|[^]`,
  "guy",
);

const valueReference = /\$\{(?:ACME_VALUE_\d+|@)\}/;

/**
 * Returns the words and variables of the command, as templates.
 *
 * @throws MapUsageError for a placeholder in a place where bash would evaluate its value
 */
export function shellCommand(line: string) {
  const env: Record<string, string> = {};
  const spreadValues = new Set<string>();
  /** The quotes and parentheses that are open. */
  const openDelimiters: string[] = [];
  let script = "";
  for (let at = 0; at < line.length; ) {
    const quote = openDelimiters.at(-1);
    tokenPattern.lastIndex = at;
    const { 0: matchedText, groups: { literal, value } = {} } = tokenPattern.exec(
      line,
    ) as RegExpExecArray;
    const token = matchedText === "\\" && quote !== "'" ? line.slice(at, at + 2) : matchedText;
    at += token.length;
    if (value === undefined) {
      script += literal?.replace("{{", "{").slice(0, -1) ?? token;
      trackQuotes(openDelimiters, token);
      continue;
    }
    if (/(?<!<)<<(?!<).*\n/.test(script))
      throwUnsafe("a here-document", "pass it with --stdin or printf");
    const name = value.includes("...}") ? "@" : `ACME_VALUE_${Object.keys(env).length + 1}`;
    if (name === "@") spreadValues.add(value);
    else env[name] = value;
    script += quoteVariable(`\${${name}}`, quote);
  }
  if (spreadValues.size > 1)
    throw new MapUsageError("with --shell, only one placeholder can end in ...");
  const construct = findEvaluatedInput(script, valueReference);
  if (construct !== undefined) throwUnsafe(construct, "pass it as an argument, as in expr {0} + 1");
  return {
    words: [
      "bash",
      "-o",
      "pipefail",
      "-c",
      script.replaceAll(/[{}]/g, "$&$&"),
      "bash",
      ...spreadValues,
    ],
    env,
  };
}

/**
 * Updates the open quotes and parentheses after a token. A shell parser cannot do this, because the line is not yet
 * a script: whether `\{0}` is a placeholder depends on its quotes.
 */
function trackQuotes(openDelimiters: string[], token: string): void {
  const innermost = openDelimiters.at(-1);
  if (innermost?.endsWith("'")) {
    if (/^\$?'/.test(token)) openDelimiters.pop();
  } else if (token === innermost) openDelimiters.pop();
  else if (token.startsWith("$(")) openDelimiters.push(")");
  else if (token === "`") openDelimiters.push(token);
  else if (innermost === '"') return;
  else if (token === "(") openDelimiters.push(")");
  else if (/^(?:"|\$?')/.test(token)) openDelimiters.push(token.slice(0, 2));
}

function quoteVariable(variable: string, quote: string | undefined): string {
  if (quote === '"') return variable;
  return quote?.endsWith("'") ? `'"${variable}"${quote}` : `"${variable}"`;
}

function throwUnsafe(location: string, advice: string): never {
  throw new MapUsageError(
    `--shell refuses a placeholder inside ${location}, where an input could become code: ${advice}`,
  );
}
