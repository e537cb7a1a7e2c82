// The entry point for Node's module hooks thread, used before Node 22.15 added synchronous hooks. It
// receives stored module sources from the thread that it serves.
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { storedTexts } from "../modules/stored-texts.js";
import { type Hook, loadStored, resolveStored } from "./stored-hooks.js";

let sourcePort: MessagePort;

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
    storedTexts.set(...(received.message as [string, Uint8Array]));
  }
}

export const resolve: Hook = (specifier, context, next) => {
  receiveSources();
  return resolveStored(specifier, context, next);
};

export const load: Hook = loadStored;
