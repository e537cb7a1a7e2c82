// What node runs in its thread for module hooks, where it has no synchronous ones (before 22.15).
// Gets the stored texts from the thread that it loads modules for.
import { type MessagePort, receiveMessageOnPort } from "node:worker_threads";
import { storedTexts } from "../modules/stored-texts.js";
import { type Hook, loadStored, resolveStored } from "./stored-hooks.js";

let texts: MessagePort;

export function initialize(port: MessagePort): void {
  texts = port;
}

/** A listener could hear of a text only after the import that needs it. */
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
