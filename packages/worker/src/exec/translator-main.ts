// The entry point of the translator thread, which converts acme values to Python's format. It runs no
// tasks, but may load the modules of classes in a value.
import { parentPort } from "node:worker_threads";
import { assert } from "@acme/protocol";
import { writePython } from "@acme/python";
import { decodeValue } from "@acme/serialize";
import { toFrames } from "./messages.js";
import type { Translated, TranslationReply, TranslationRequest } from "./translator.js";

const port = parentPort;
assert(port !== null, "translator-main runs in a worker thread only");

port.on("message", async ({ id, values }: TranslationRequest) => {
  const translated: Translated[] = [];
  for (const value of values) translated.push(await translate(value));
  const reply: TranslationReply = { id, values: translated };
  port.postMessage(reply);
});

async function translate({
  key,
  frames,
}: TranslationRequest["values"][number]): Promise<Translated> {
  try {
    return toFrames(writePython(await decodeValue(frames, { copyBuffers: false })));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    return { problem: `the value of task ${key} cannot be sent to Python: ${reason}` };
  }
}
