// Formats an outbox as text for scenarios, omitting irrelevant fields.
import type { WorkerToScheduler } from "@acme/protocol";
import type { ExecInstruction, Outbox, StoreInstruction } from "../core/outbox.js";

/** One line per instruction, message and reply, in the order in which they are done. */
export function outboxLines(out: Outbox): string[] {
  return [
    ...out.store.map(storeLine),
    ...out.exec.map(execLine),
    ...out.fetch.map((one) => `fetch #${one.fetchId} from ${one.peer}: ${one.keys.join(" ")}`),
    ...out.toScheduler.map((message) => `> ${messageLine(message)}`),
    ...(out.mayWaitMs > 0 && out.toScheduler.length > 0 ? [`… within ${out.mayWaitMs} ms`] : []),
    ...out.calls.map((call) => `call ${call.op} executing=${text(call.executing)}`),
    ...out.replies.map(({ requestId, reply }) => `reply ${requestId} ${text(reply)}`),
    ...(out.reconnect ? ["reconnect"] : []),
    ...(out.stuck === null ? [] : [`stuck: ${out.stuck}`]),
    ...(out.collectGarbage ? ["collect garbage"] : []),
    ...out.log.map(({ level, message }) => `log ${level}: ${message}`),
    ...(out.shutdown === null
      ? []
      : [`left: ${out.shutdown.reason}, exit code ${out.shutdown.exitCode}`]),
  ];
}

function storeLine(instruction: StoreInstruction): string {
  if (instruction.type === "keep")
    return `keep ${instruction.key} from ${instruction.source} ${instruction.id}`;
  if (instruction.type === "serve")
    return `serve ${instruction.requestId}: ${instruction.keys.join(" ")}`;
  return `${instruction.type} ${instruction.key}`;
}

function execLine(instruction: ExecInstruction): string {
  if (instruction.type !== "execute") {
    return `${instruction.type} ${"executionId" in instruction ? `#${instruction.executionId}` : instruction.template}`;
  }
  const words = [`execute #${instruction.executionId} ${instruction.key} slot=${instruction.slot}`];
  if (instruction.dependencies.length > 0)
    words.push(`inputs=${instruction.dependencies.join(",")}`);
  if (instruction.executor === "process") words.push("in its own process");
  if (instruction.isolate) words.push("isolated");
  return words.join(" ");
}

const hidden = new Set([
  "op",
  "stimulus_id",
  "startstops",
  "metadata",
  "type",
  "typename",
  "thread",
  "exception",
  "traceback",
  "traceback_text",
  "result",
]);

function messageLine(message: WorkerToScheduler): string {
  const fields = Object.entries(message).filter(([name]) => !hidden.has(name));
  const words = fields.map(([name, value]) => `${name}=${text(value)}`);
  if (message.op === "steal-response") words.push(`for=${message.stimulus_id}`);
  if ("result" in message) words.push("with the value");
  return [message.op, ...words].join(" ");
}

function text(value: unknown): string {
  if (value instanceof Map) {
    return `{${[...value].map(([key, one]) => `${text(key)}: ${text(one)}`).join(", ")}}`;
  }
  if (typeof value === "string") return value;
  if (Array.isArray(value)) return `[${value.map(text).join(" ")}]`;
  if (typeof value === "object" && value !== null) {
    return `{${Object.entries(value)
      .map(([key, one]) => `${key}: ${text(one)}`)
      .join(", ")}}`;
  }
  return String(value);
}
