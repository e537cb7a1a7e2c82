// JSON that commands print, and the fields in it, which may be missing or of another kind. Must not know
// what a batch system means by them.
import { BatchOutputError } from "../errors.js";

export type Fields = Readonly<Record<string, unknown>>;

/** @throws BatchOutputError also when the text was cut */
export function parseJson(command: string, stdout: string): unknown {
  try {
    return JSON.parse(stdout);
  } catch {
    throw new BatchOutputError(command, stdout, "it is not valid JSON");
  }
}

export const numberOf = (value: unknown): number | null =>
  typeof value === "number" ? value : null;

export const textOf = (value: unknown): string => (typeof value === "string" ? value : "");
