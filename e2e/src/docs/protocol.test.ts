// Goal: docs/internals/protocol.md is true. Every op of the schemas is named there and no other, and the
// bytes of its example are those that are sent.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import {
  clientToScheduler,
  encodeBytes,
  encodeMessage,
  frameHeader,
  messagesInColumns,
  nannyRequest,
  schedulerRequest,
  schedulerToClient,
  schedulerToWorker,
  workerRequest,
  workerToScheduler,
} from "@acme/protocol";
import { describe, expect, it } from "vitest";

const file = fileURLToPath(new URL("../../../docs/internals/protocol.md", import.meta.url));
const page = readFileSync(file, "utf8");

/** Heading of the section that explains the ops of one direction, and its schemas. */
const directions: readonly (readonly [string, { readonly ops: readonly string[] }])[] = [
  ["Client to scheduler (stream)", clientToScheduler],
  ["Scheduler to client (stream)", schedulerToClient],
  ["Worker to scheduler (stream)", workerToScheduler],
  ["Scheduler to worker (stream)", schedulerToWorker],
  ["Requests to a worker", workerRequest],
  ["Requests to a nanny", nannyRequest],
  ["8. Requests to a scheduler", schedulerRequest],
  ["Messages in columns", messagesInColumns],
];

/** Ops in the first column of the table below a heading, and in its list. */
function opsBelow(heading: string): string[] {
  const start = page.search(new RegExp(`^#+ ${heading.replace(/[().]/g, "\\$&")}$`, "m"));
  expect(start, `a section ${heading}`).toBeGreaterThan(-1);
  const [, section = ""] = page.slice(start).split(/^#+ .*$/m);
  const places = section.match(/^\| `[^`]+`|(?<=^- .*: )`.*/gm) ?? [];
  return Array.from(places.join().matchAll(/`([^`]+)`/g), ([, op]) => op as string);
}

describe("docs/internals/protocol.md", () => {
  it.each(directions)("has every op of: %s", (heading, { ops }) => {
    expect(opsBelow(heading).sort()).toEqual([...ops].sort());
  });

  const messages: [string, object][] = [
    ["handshake", { compression: null, python: [3, 11, 2], "pickle-protocol": 5 }],
    [
      "stream",
      [
        { op: "client-releases-keys", keys: ["x", ["y", 2]], client: "Client-1" },
        { op: "heartbeat-client" },
      ],
    ],
    [
      "get_data",
      { status: "OK", data: new Map([["x", encodeBytes(new TextEncoder().encode("hi"))]]) },
    ],
  ];
  it.each(messages)("shows the bytes of: %s", (name, message) => {
    const [, shown = ""] = new RegExp(`\`\`\`hex ${name}\n([^]*?)\`\`\``).exec(page) ?? [];
    // What stands behind three blanks or more is for the reader.
    const hex = shown.split("\n").map((line) => line.trimStart().split(/ {3,}/)[0] ?? "");
    const frames = encodeMessage(message);
    const sent = Buffer.concat([frameHeader(frames), ...frames]).toString("hex");
    expect(hex.join("").replaceAll(" ", "")).toBe(sent);
  });
});
