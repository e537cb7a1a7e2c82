// Reads the logs of individual calls, from log files or packs.

import { constants, open } from "node:fs/promises";
import { join } from "node:path";
import { isGone } from "@acme/runtime/files";
import { PackedLogs } from "../packs/packed-logs.js";
import type { StoredRun } from "../records/run-file.js";

export const readPackedLogs = ({ run, paths }: StoredRun): Promise<PackedLogs> =>
  PackedLogs.read({ folder: paths.logs, name: paths.name, runId: run.runId });

/**
 * Returns a function that reads a call's log by number, or an empty string. Packs are scanned on first
 * use, and again after an update has rewritten them.
 *
 * @param options - `lastBytes` shortens a longer log to about that much of its end, preceded by `…`
 */
export function logReader(
  storedRun: StoredRun,
  { lastBytes = Number.POSITIVE_INFINITY }: { readonly lastBytes?: number } = {},
): (id: number) => Promise<string> {
  const { logs: folder, name } = storedRun.paths;
  let packedLogs: ReturnType<typeof readPackedLogs> | undefined;
  return async (id) => {
    if (storedRun.rules.kind === "packed") {
      packedLogs ??= readPackedLogs(storedRun);
      if ((await packedLogs).hasMoved(id)) packedLogs = readPackedLogs(storedRun);
      const text = (await packedLogs).readText(id);
      return text.length > lastBytes ? `…${text.slice(-lastBytes)}` : text;
    }
    return readFileTail(join(folder, `${name}_${id}.log`), lastBytes).catch((error: unknown) => {
      if (isGone(error)) return "";
      throw error;
    });
  };
}

async function readFileTail(path: string, bytes: number): Promise<string> {
  // Do not follow links. In another user's run, one could leak the reader's own files into a report.
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    const { size } = await file.stat();
    if (size <= bytes) return await file.readFile("utf8");
    const { buffer, bytesRead } = await file.read(Buffer.alloc(bytes), 0, bytes, size - bytes);
    return `…${buffer.toString("utf8", 0, bytesRead)}`;
  } finally {
    await file.close();
  }
}
