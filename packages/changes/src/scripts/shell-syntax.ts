// Parses shell scripts with unbash, and answers questions about their structure.
import { createRequire } from "node:module";
import type { Command, ParsedScript, Statement, SyntaxNode } from "unbash";

// The parser is loaded on demand: most maps have no shell script.
const require = createRequire(import.meta.url);
// biome-ignore lint/correctness/noUndeclaredDependencies: the bundle has its own copy.
const unbash = () => require("unbash") as typeof import("unbash");

/** Parses a text as bash. The parser never throws: it lists `errors`, and may skip all that follows one. */
export const parseShell = (text: string): ParsedScript => unbash().parse(text);

/** Ever smaller pieces of a text: lines, then commands, then words. */
const separators = [/(?<!\\)\n/, /[;&|()]/, /\s/];

/**
 * Parses a text that may not be valid bash, such as a script for csh or zsh. Such a text is parsed in pieces, so
 * that the files named after an error are still found.
 */
export function parseInPieces(text: string, level = 0): ParsedScript[] {
  const script = parseShell(text);
  const separator = separators[level];
  if (script.errors === undefined || separator === undefined) return [script];
  return text.split(separator).flatMap((piece) => parseInPieces(piece, level + 1));
}

/** The nodes directly below a node. */
export function childrenOf(node: SyntaxNode): SyntaxNode[] {
  const children: SyntaxNode[] = [];
  unbash().forEachChild(node, (child) => children.push(child));
  return children;
}

/** Returns the simple commands that always run, in the script's own process. None are known after an error. */
export function unconditionalCommands({ commands, errors }: ParsedScript): Command[] {
  const firstOf = ({ command, background }: Statement): Command[] => {
    const first = command.type === "AndOr" ? command.commands[0] : command;
    return first?.type === "Command" && !background ? [first] : [];
  };
  return errors === undefined ? commands.flatMap(firstOf) : [];
}
