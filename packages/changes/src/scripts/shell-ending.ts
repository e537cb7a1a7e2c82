// A shell script exits with the status of its last command. If that is a harmless one, as in `fit; echo done`, a
// failed call looks successful. `findMaskingCommand` detects such an ending.

import type { SyntaxNode } from "unbash";
import { childrenOf, parseShell } from "./shell-syntax.js";

const maskingCommand =
  /^(echo|printf|date|rm|sleep|wait|cd|popd|exit 0|(?:conda |source )?deactivate)(?: |$)/;

/** @internal Returns the name of a last command that hides failures. Undefined if there is none, or with `set -e`. */
export function findMaskingCommand(text: string): string | undefined {
  if (!/^#!.*sh\b/.test(text) || /^#!.*\s-\w*e/.test(text)) return undefined;
  const script = parseShell(text);
  const last = script.commands.at(-1)?.command;
  if (last === undefined || script.errors !== undefined || stopsAtFailure(script)) return undefined;
  const [first, ...others] = (last.type === "AndOr" ? last.commands : [last]).flatMap((one) =>
    one.type === "Pipeline" ? one.commands : [one],
  );
  if (others.some((one) => /^tee(?: |$)/.test(commandText(one)))) return "tee";
  // A command that writes a file is the script's work.
  const isWork = [first, ...others].some(
    (one) => one?.type !== "Command" || one.redirects.length > 0,
  );
  if (first === undefined || isWork || script.commands.length === 1) return undefined;
  return maskingCommand.exec(commandText(first))?.[1];
}

const commandText = (node: SyntaxNode): string =>
  node.type === "Command" ? [node.name, ...node.args].map((word) => word?.text).join(" ") : "";

const stopsAtFailure = (node: SyntaxNode): boolean =>
  /^set\s.*(?:-[a-z]*e|errexit)/.test(commandText(node)) || childrenOf(node).some(stopsAtFailure);
