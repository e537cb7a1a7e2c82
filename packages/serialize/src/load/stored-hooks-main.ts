// The entry point for Node's module hooks thread, used before Node 22.15 added synchronous hooks. It
// receives stored module sources from the thread that it serves.
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { storedTexts } from "../modules/stored-texts.js";
import { type Hook, loadStored, resolveStored } from "./stored-hooks.js";

let texts: MessagePort;

export function initialize(port: MessagePort): void {
  texts = port;
}

/** Drains the port synchronously, because a listener might run only after the import that needs the source. */
function receive(): void {
  for (let sent = receiveMessageOnPort(texts); sent; sent = receiveMessageOnPort(texts)) {
    storedTexts.set(...(sent.message as [string, Uint8Array]));
  }
}

export const resolve: Hook = (specifier, context, next) => {
  receive();
  return resolveStored(specifier, context, next);
};

export const load: Hook = loadStored;
