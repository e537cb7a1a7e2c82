// Between the members of a team of MPI processes, of which the first listens, and whoever asks them for
// a call. What members compute with goes through MPI, not here.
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

/** What a function may ask about its call; the same on all members. */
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
  /** From a member, every second: what its function waits for in MPI, since when and for how many bytes. */
  heartbeat: {
    waiting: nullable(record({ operation: name, for_ms: amount, bytes: count })),
  },
  /** From a member: `value` is what it threw, or its result if it is the call's first member. */
  ended: { call: count, failed: bool, value: optional(serialized) },
  /** From a member: why it ends now. */
  gone: { how: text },
  /** From a member: what its function writes. */
  printed: { call: count, text },
  /** From a task: make this call on so many members. */
  call: { call: count, ranks: count, context, template: serialized, items: serialized },
  cancel: { call: count },
};

const fromTeam = {
  /** To a member: which ones make a call. The first gets it, and hands it on through MPI. */
  run: {
    call: count,
    members: list(count),
    context,
    template: optional(serialized),
    items: optional(serialized),
  },
  /** To a member: nobody waits for this call any more. */
  abort: { call: count },
  /** To a member, in answer to its heartbeat. */
  heartbeat: {},
  /** To a member: the team ends. */
  leave: {},
  /** To a task: the value of the first member. */
  returned: { call: count, value: serialized },
  /** To a task: the first error of a member. */
  threw: { call: count, value: serialized },
  /** To a task: the members wait for each other. */
  stuck: { call: count, reason: text },
  /** To a task: the team ends before the call has. */
  lost: { call: count, reason: text },
  /** To a task: what a member has written. */
  wrote: { call: count, text },
};

export type ToTeam = MessageOf<typeof toTeam>;
export type FromTeam = MessageOf<typeof fromTeam>;
export const messageToTeam = messageReader(toTeam);
export const messageFromTeam = messageReader(fromTeam);
