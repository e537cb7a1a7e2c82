// Lazy inputs are not stored, so a resume recognizes them by their keys. `LazyKeys` appends a call's key to a file
// before the call is sent, so that even the results of a killed session are compared.
import { type FileHandle, open, readFile } from "node:fs/promises";
import { ignoreIfGone } from "@acme/runtime/files";

/** The file has a line `[position, key]` for each call that was sent. The last one for a position counts. */
export class LazyKeys {
  readonly #path: string;
  #stored: Promise<Map<number, string>> | undefined;
  #file: Promise<FileHandle> | undefined;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
  }

  /** The keys of earlier sessions. */
  stored(): Promise<Map<number, string>> {
    this.#stored ??= readKeys(this.#path);
    return this.#stored;
  }

  async add(keys: readonly (readonly [position: number, key: string])[]): Promise<void> {
    if (keys.length === 0 || this.#isClosed) return;
    this.#file ??= open(this.#path, "a");
    // The line break comes first, so that it ends a line that a crash has cut off.
    await (await this.#file).appendFile(keys.map((line) => `\n${JSON.stringify(line)}`).join(""));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#file?.then((file) => file.close()).catch(() => undefined);
  }
}

async function readKeys(path: string): Promise<Map<number, string>> {
  const text = (await readFile(path, "utf8").catch(ignoreIfGone)) ?? "";
  const keys = new Map<number, string>();
  for (const [, position, key] of text.matchAll(/^\[(\d+),"([\w+/=]+)"\]$/gm))
    keys.set(Number(position), key as string);
  return keys;
}
