// Helpers for parsing the JSON output of commands, whose fields may be missing or have unexpected types.
import { BatchOutputError } from "../errors.js";

export type Fields = Readonly<Record<string, unknown>>;

/** @throws BatchOutputError if the output is invalid or truncated */
export function parseJson(command: string, stdout: string): unknown {
  try {
    return JSON.parse(stdout);
  } catch {
    throw new BatchOutputError(command, stdout, "it is not valid JSON");
  }
}

export const numberOrNull = (value: unknown): number | null =>
  typeof value === "number" ? value : null;

export const stringOrEmpty = (value: unknown): string => (typeof value === "string" ? value : "");
