// Schemas of the control messages of a team: a group of MPI processes ("members") that run calls together.
// The first member exchanges them with the other members and with the tasks that request calls. Application
// data goes through MPI instead.
import {
  amount,
  bool,
  count,
  list,
  type MessageOf,
  messageReader,
  name,
  nullable,
  optional,
  record,
  serialized,
  text,
} from "./schema.js";

/** The call information available to the user's function. It is the same on all members. */
const context = record({
  task_id: count,
  seed: count,
  attempt: count,
  output_dir: nullable(text),
  key: text,
  worker: name,
});

const toTeam = {
  /** From a member, once: its rank, process and host. */
  member: { rank: count, pid: count, host: name },
  /** From a member, every second: the MPI operation that it is blocked in, with duration and size. */
  heartbeat: {
    waiting: nullable(record({ operation: name, for_ms: amount, bytes: count })),
  },
  /** From a member: `value` is what it threw, or its result if it is the call's first member. */
  ended: { call: count, failed: bool, value: optional(serialized) },
  /** From a member: the reason why it is exiting. */
  gone: { how: text },
  /** From a member: output printed by its function. */
  printed: { call: count, text },
  /** From a task: run this call on `ranks` members. */
  call: { call: count, ranks: count, context, template: serialized, items: serialized },
  cancel: { call: count },
};

const fromTeam = {
  /** To a member: run a call on `members`. The first gets the payloads, and shares them through MPI. */
  run: {
    call: count,
    members: list(count),
    context,
    template: optional(serialized),
    items: optional(serialized),
  },
  /** To a member: the call was cancelled. */
  abort: { call: count },
  /** To a member, in answer to its heartbeat. */
  heartbeat: {},
  /** To a member: the team is shutting down. */
  leave: {},
  /** To a task: the value of the first member. */
  returned: { call: count, value: serialized },
  /** To a task: the first error of a member. */
  threw: { call: count, value: serialized },
  /** To a task: the members are deadlocked. */
  stuck: { call: count, reason: text },
  /** To a task: the team exited before the call finished. */
  lost: { call: count, reason: text },
  /** To a task: output printed by a member. */
  wrote: { call: count, text },
};

export type ToTeam = MessageOf<typeof toTeam>;
export type FromTeam = MessageOf<typeof fromTeam>;
export const messageToTeam = messageReader(toTeam);
export const messageFromTeam = messageReader(fromTeam);
