// Before version 22.15, Node runs module hooks in a separate thread. `hooksThreadPort` starts that thread, which
// stored-modules.ts and watch-modules.ts share. `loader` gives both files typed access to Node's module internals.
import Module, { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { MessageChannel, type MessagePort } from "node:worker_threads";

/** Members of `Module` that Node's types do not declare in all versions. */
interface Loader {
  register(url: URL, options: object): void;
  registerHooks?(hooks: object): unknown;
  _resolveFilename(request: string, parent: { filename?: string } | null, ...rest: never[]): string;
  readonly prototype: { load(filename: string): void };
}

export const loader = Module as unknown as Loader;

let port: MessagePort | undefined;

export const hasHooksThread = (): boolean => port !== undefined;

/** Returns the port to the hooks, which it registers on first use. */
export function hooksThreadPort(): MessagePort {
  if (port !== undefined) return port;
  const manifest = createRequire(import.meta.url).resolve("@acme/serialize/package.json");
  const hooksUrl = pathToFileURL(join(dirname(manifest), "dist/bundle/stored-hooks-main.js"));
  const { port1, port2 } = new MessageChannel();
  port = port1;
  loader.register(hooksUrl, { data: port2, transferList: [port2] });
  port1.unref();
  return port1;
}
