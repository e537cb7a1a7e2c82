// A team is a group of MPI processes ("members") that run calls together. This file holds the extra duties of its
// first member. `FirstMember`, at the end, is the entry point: it starts a `TeamLead`, and then the team's worker.
// `TeamLead` passes messages from members and callers to the state machine in core/step.ts, and relays calls,
// output and results. A "caller" is a task on the team's worker; see run-on-team.ts.
import { fileURLToPath } from "node:url";
import {
  addressTowards,
  type Connection,
  formatAddress,
  type Listener,
  listen,
  parseAddress,
  type Security,
  TurnLoop,
} from "@acme/comm";
import {
  type FromTeam,
  messageToTeam,
  type Serialized,
  type ToTeam,
  type WireMap,
} from "@acme/protocol";
import type { NannyServer } from "@acme/worker/nanny";
import {
  type CallOutcome,
  newTeamOutbox,
  newTeamState,
  step,
  type TeamEvent,
  type TeamOutbox,
} from "../core/step.js";
import { withoutLauncher } from "../launcher.js";
import { mpiLimits } from "../limits.js";
import { launcherVariable, type MemberOptions, teamVariable } from "./member-options.js";
import { allowedTransferMs } from "./thread-messages.js";

interface LeadOptions {
  readonly size: number;
  readonly listen: string;
  readonly security: Security | undefined;
  /** Called when all members have connected. */
  readonly onComplete: () => void;
  /** Called when the team must shut down. @param thrown - the error of a member that the others were waiting for */
  readonly onBroken: (reason: string, thrown?: Serialized) => void;
}

type CallRequest = Extract<ToTeam, { op: "call" }>;

/** A call that has not been settled yet. */
interface TeamCall {
  readonly caller: Connection;
  readonly request: CallRequest;
  /** The return values or errors, by member. */
  readonly values: Map<number, Serialized>;
}

/** The server to which members and callers connect. It listens from `start()` until `shutDown()`. */
class TeamLead {
  readonly #options: LeadOptions;
  readonly #members: (Connection | undefined)[];
  readonly #teamCalls = new Map<number, TeamCall>();
  readonly #loop: TurnLoop<TeamEvent, TeamOutbox>;
  #listener!: Listener;
  #lastCallId = 0;
  #hasEnded = false;

  private constructor(options: LeadOptions) {
    this.#options = options;
    this.#members = Array.from({ length: options.size });
    const state = newTeamState(options.size, Date.now(), mpiLimits);
    this.#loop = new TurnLoop({
      step: (events, nowMs) => {
        const out = newTeamOutbox();
        step(state, events, nowMs, out);
        return out;
      },
      act: (out) => this.#act(out),
    });
  }

  /** @throws ListenError */
  static async start(options: LeadOptions): Promise<TeamLead> {
    const lead = new TeamLead(options);
    const { security } = options;
    const onConnection = (connection: Connection) => lead.#readConnection(connection);
    lead.#listener = await listen(options.listen, { security, onConnection });
    return lead;
  }

  get address(): string {
    return this.#listener.address;
  }

  /** Tells all members to exit. */
  shutDown(): void {
    this.#hasEnded = true;
    this.#loop.stop();
    for (const member of this.#members) send(member, { op: "leave" });
    void this.#listener.close();
  }

  #readConnection(connection: Connection): void {
    let rank: number | undefined;
    // Maps a caller's own ids for its calls to the team's ids.
    const callIds = new Map<number, number>();
    connection.onMessages((messages) => {
      for (const wireMessage of messages) {
        const message = messageToTeam.read(wireMessage as WireMap);
        if (message.op === null) continue;
        if (message.op === "member") {
          rank = message.rank;
          this.#join(connection, rank);
        } else if (message.op === "call")
          callIds.set(message.call, this.#startCall(connection, message));
        else if (message.op === "cancel") this.#cancel(callIds.get(message.call));
        else if (rank !== undefined) this.#onMemberMessage(rank, message);
      }
    });
    void connection.closed.then(() => {
      if (rank !== undefined) this.#loop.post({ type: "lost", member: rank, how: "has ended" });
      for (const call of callIds.values()) this.#cancel(call);
    });
  }

  #join(connection: Connection, rank: number): void {
    this.#members[rank] = connection;
    this.#loop.post({ type: "heartbeat", member: rank, waiting: null });
    if (this.#members.every((member) => member !== undefined)) this.#options.onComplete();
  }

  #startCall(caller: Connection, request: CallRequest): number {
    this.#lastCallId += 1;
    this.#teamCalls.set(this.#lastCallId, { caller, request, values: new Map() });
    this.#loop.post({ type: "asked", call: this.#lastCallId, ranks: request.ranks });
    return this.#lastCallId;
  }

  #cancel(call: number | undefined): void {
    if (call !== undefined && this.#teamCalls.has(call))
      this.#loop.post({ type: "unwanted", call });
  }

  #onMemberMessage(member: number, message: ToTeam): void {
    if (message.op === "heartbeat") {
      send(this.#members[member], { op: "heartbeat" });
      const reportedWait = message.waiting;
      const waiting = reportedWait && {
        operation: reportedWait.operation,
        sinceMs: Date.now() - reportedWait.for_ms,
        allowedMs: allowedTransferMs(reportedWait.bytes),
      };
      this.#loop.post({ type: "heartbeat", member, waiting });
    } else if (message.op === "ended") {
      const { call, failed, value } = message;
      if (value !== undefined) this.#teamCalls.get(call)?.values.set(member, value);
      this.#loop.post({ type: "ended", call, member, failed });
    } else if (message.op === "gone") {
      this.#loop.post({ type: "lost", member, how: message.how });
    } else if (message.op === "printed") {
      const teamCall = this.#teamCalls.get(message.call);
      send(teamCall?.caller, {
        op: "wrote",
        call: teamCall?.request.call ?? 0,
        text: message.text,
      });
    }
  }

  #act(out: TeamOutbox): void {
    for (const { call, members } of out.start) {
      const { context, template, items } = (this.#teamCalls.get(call) as TeamCall).request;
      for (const [at, member] of members.entries()) {
        const runMessage = { op: "run" as const, call, members: [...members], context };
        send(this.#members[member], at === 0 ? { ...runMessage, template, items } : runMessage);
      }
    }
    for (const { call, members } of out.abort) {
      for (const member of members) send(this.#members[member], { op: "abort", call });
    }
    let thrown: Serialized | undefined;
    for (const { call, how } of out.settled) {
      if (how.type === "threw") thrown = this.#teamCalls.get(call)?.values.get(how.member);
      this.#settle(call, how);
    }
    if (out.broken !== null && !this.#hasEnded) {
      this.#hasEnded = true;
      this.#options.onBroken(out.broken, thrown);
    }
  }

  #settle(id: number, outcome: CallOutcome): void {
    const teamCall = this.#teamCalls.get(id);
    if (teamCall === undefined) return;
    this.#teamCalls.delete(id);
    const { call } = teamCall.request;
    if (outcome.type === "stuck" || outcome.type === "lost") {
      send(teamCall.caller, { op: outcome.type, call, reason: outcome.reason });
    } else {
      const value = teamCall.values.get(outcome.member) as Serialized;
      send(teamCall.caller, { op: outcome.type, call, value });
    }
  }
}

/** Sends a message if the connection is still open. */
function send(to: Connection | undefined, message: FromTeam): void {
  if (to?.isOpen) to.send(message);
}

interface FirstMemberOptions {
  /** Number of members in the team. */
  readonly size: number;
  readonly scheduler: string;
  readonly security: Security | undefined;
  readonly options: Omit<MemberOptions, "cluster" | "library">;
  /** Called when the worker can run tasks. */
  readonly onReady: () => void;
  /** Called when the team must shut down. */
  readonly onBroken: LeadOptions["onBroken"];
}

/** Starts the team's worker once all members have connected, and tells them to exit when that worker has ended. */
export class FirstMember {
  readonly #parts: FirstMemberOptions;
  #lead!: TeamLead;
  #nanny: NannyServer | undefined;

  private constructor(parts: FirstMemberOptions) {
    this.#parts = parts;
  }

  /** @throws ListenError */
  static async start(parts: FirstMemberOptions): Promise<FirstMember> {
    const firstMember = new FirstMember(parts);
    const { scheme, host } = parseAddress(parts.scheduler);
    const localHost = parts.options.host ?? (await addressTowards(host));
    const listen = formatAddress(scheme, localHost, 0);
    const { size, security, onBroken } = parts;
    firstMember.#lead = await TeamLead.start({
      size,
      listen,
      security,
      onComplete: async () => {
        const nanny = await firstMember.#startWorker(listen);
        firstMember.#nanny = nanny;
        void nanny.ended.then(() => firstMember.#lead.shutDown());
        await nanny.ready;
        parts.onReady();
      },
      onBroken,
    });
    return firstMember;
  }

  /** The address to which members connect. */
  get address(): string {
    return this.#lead.address;
  }

  /** Gives the worker `graceMs` to finish and hand over its results, and then stops all members. */
  shutDown(graceMs: number): void {
    if (this.#nanny === undefined) this.#lead.shutDown();
    else this.#nanny.leave(graceMs);
  }

  async #startWorker(listen: string): Promise<NannyServer> {
    const { size, scheduler, security, options } = this.#parts;
    const { defaultWorkFolder, startNanny } = await import("@acme/worker/nanny");
    const entry = import.meta.resolve("@acme/worker/worker-process");
    // Hide the launcher's variables from tasks, which are not MPI ranks. MPI has already read them.
    const environment = withoutLauncher(process.env);
    for (const name of Object.keys(process.env))
      if (!(name in environment)) delete process.env[name];
    Object.assign(process.env, {
      [teamVariable]: this.address,
      [launcherVariable]: options.launcher,
    });
    return startNanny({
      listen,
      security,
      entry: fileURLToPath(entry),
      // Probe rarely, so that an idle team uses little CPU. Most memory is used by the members anyway.
      memoryProbeMs: mpiLimits.memoryProbeMs,
      worker: {
        scheduler,
        listen,
        security,
        name: options.name,
        nthreads: size,
        resources: { MPI: size },
        memoryLimitBytes: options.memoryLimitBytes,
        localDirectory: options.localDirectory ?? defaultWorkFolder(),
        nanny: null,
        logLevel: options.logLevel,
        leaveGraceMs: mpiLimits.retireMs,
      },
    });
  }
}
