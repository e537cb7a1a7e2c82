// The entry point for Node's module hooks thread, used before Node 22.15 added synchronous hooks. It
// receives stored module sources from the thread that it serves, and reports modules to it on request.
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { storedTexts } from "../modules/stored-texts.js";
import { type Hook, loadStored, resolveStored } from "./stored-hooks.js";
import { watchHooks } from "./watch-hooks.js";

let sourcePort: MessagePort;
let watch: ReturnType<typeof watchHooks> | undefined;

export function initialize(port: MessagePort): void {
  sourcePort = port;
}

/** Drains the port synchronously, because a listener might run only after the import that needs the source. */
function receiveSources(): void {
  for (
    let received = receiveMessageOnPort(sourcePort);
    received;
    received = receiveMessageOnPort(sourcePort)
  ) {
    if (received.message === "watch") watch = watchHooks((event) => sourcePort.postMessage(event));
    else storedTexts.set(...(received.message as [string, Uint8Array]));
  }
}

export const resolve: Hook = (specifier, context, next) => {
  receiveSources();
  const resolveNext = () => resolveStored(specifier, context, next);
  return watch ? watch.resolve(specifier, context, resolveNext) : resolveNext();
};

export const load: Hook = (url, context, next) => {
  const loadNext = () => loadStored(url, context, next);
  return watch ? watch.load(url, context, loadNext) : loadNext();
};
