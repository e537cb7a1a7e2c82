// `causeText` lists the causes of a JavaScript or Python error. Code often wraps different errors in the same outer
// one, so reports need the causes to tell failures apart.
import { inspect } from "node:util";
import { isAcmeError } from "@acme/protocol";
import { shortenMiddle } from "@acme/runtime/text";
import { messageLimits } from "./limits.js";

/** An error that was thrown, sent or stored. A stored one has its {@link causeText} as `cause`. */
interface ErrorFields {
  readonly stack?: string | undefined;
  readonly pythonType?: string | undefined;
  readonly cause?: unknown;
}

/** Returns one line for each cause, the direct one first, or undefined if there is none. */
export function causeText(error: ErrorFields): string | undefined {
  if (error.pythonType !== undefined) return tracebackErrors(error.stack ?? "").cause;
  // acme's own messages already say what led to them.
  if (isAcmeError(error)) return undefined;
  return joinCauses(innerErrors(error, new Set([error])));
}

function innerErrors(error: object, seen: Set<unknown>): string[] {
  const { cause, errors } = error as { cause?: unknown; errors?: unknown };
  const members = error instanceof AggregateError && Array.isArray(errors) ? errors : [];
  return [cause, ...members].flatMap((inner) => {
    if (inner === undefined || inner === null || seen.has(inner)) return [];
    seen.add(inner);
    if (typeof inner === "string") return inner.split("\n");
    if (!(inner instanceof Error)) return inspect(inner);
    return [`${inner.name}: ${inner.message}`, ...innerErrors(inner, seen)];
  });
}

const chainSentence =
  "(?:The above exception was the direct cause of the following exception|" +
  "During handling of the above exception, another exception occurred):";
const chainLine = new RegExp(`^${chainSentence}$`, "m");
const memberLine = /^ +(?:\+-)?\+-{4,}.*$/m;
/** Frames are indented. */
const frameLine = /^(?:\s|$|(?:Exception Group )?Traceback \(most|\[\d+ characters omitted\]$)/;

/** Splits what Python prints into the last exception, and its causes, contexts and members. */
export function tracebackErrors(traceback: string): { error: string; cause: string | undefined } {
  const [error = "", ...causes] = traceback
    .split(chainLine)
    .reverse()
    .flatMap((block) => (memberLine.test(block) ? groupParts(block) : block))
    .map((part) =>
      part
        .split("\n")
        .filter((line) => !frameLine.test(line))
        .join("\n"),
    );
  return { error, cause: joinCauses(causes) };
}

/** Returns an exception group and then its members, without their margins. */
const groupParts = (block: string): string[] =>
  block.split(memberLine).flatMap((part) =>
    part
      .replace(/^ +[|+] ?/gm, "")
      .split(chainLine)
      .reverse(),
  );

function joinCauses(texts: readonly string[]): string | undefined {
  const { causesKept, causeChars } = messageLimits;
  const lines = texts.map((text) => shortenMiddle(text.replace(/\s+/g, " ").trim(), causeChars));
  const distinct = [...new Set(lines)].filter(Boolean);
  // The last is the original error.
  const kept = distinct.filter((_, at) => at < causesKept - 1 || at === distinct.length - 1);
  return kept.join("\n") || undefined;
}
