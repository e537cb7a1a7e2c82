// Python's `Executor` submits calls one by one to "growing" maps, whose inputs arrive while they run. `GrowingMaps`
// handles its requests to `acme serve`. The maps run in the background while later requests are answered, and the
// outcome of each call is sent to Python as an event.
import {
  endKeptJobs,
  type GrowingMap,
  type ObjectsFolder,
  ParallelMap,
  SharedCluster,
  type SubmittedOutcome,
} from "@acme/map";
import type { ServeRequest } from "@acme/protocol";
import type { AnswerWriter } from "./answers.js";
import { callErrorFields, errorFields } from "./error-fields.js";
import { connectIfNamed, mapOptionsOf } from "./maps.js";

type Request<Op> = ServeRequest & { readonly op: Op };

export class GrowingMaps {
  /** The folders of pickles, which stay until `endMaps`. */
  readonly folders: ObjectsFolder[] = [];
  readonly #answers: AnswerWriter;
  readonly #cluster: SharedCluster;
  /** By the id of the request that began them. `ended` never rejects. */
  readonly #maps = new Map<number, { readonly map: GrowingMap; readonly ended: Promise<void> }>();

  /**
   * The number of Python's latest round of submissions. All calls share this object, so a task carries the number
   * that is current when it is sent.
   */
  readonly #latest = { round: 0 };

  constructor(answers: AnswerWriter) {
    this.#answers = answers;
    this.#cluster = new SharedCluster((count) => void answers.send({ event: "slots", count }));
  }

  /** Starts a growing map, and resolves once it accepts calls. */
  async grow(request: Request<"grow">, signal: AbortSignal): Promise<void> {
    const client = await connectIfNamed(request.options, signal);
    const options = { ...mapOptionsOf(request), client, signal };
    const parts = { cluster: this.#cluster, onOutcome: this.#send.bind(this) };
    const map = ParallelMap.growFromPython(request.map, options, parts);
    const ended = map.ended
      .finally(() => client?.close())
      .catch((error: unknown) =>
        this.#answers.send({ event: "stopped", map: request.id, ...errorFields(error, signal) }),
      )
      .finally(() => this.#maps.delete(request.id));
    this.#maps.set(request.id, { map, ended });
    await map.whenOpen();
  }

  /** Ignores the calls of a map that has stopped, since Python fails them when it hears of that. */
  submit({ map, round, entries, calls }: Request<"submit">): void {
    const latest = Object.assign(this.#latest, { round: round });
    const data = entries.map((text) => Buffer.from(text, "base64"));
    const withData = calls.map((call) => {
      const { references, positional, folder, repeat } = call;
      const own = Object.entries(call.entries).map(([name, at]) => [name, data[at]]);
      const carried = { positional, folder, repeat, latest, entries: Object.fromEntries(own) };
      return [call, { ...references, "(carried)": carried }] as const;
    });
    this.#maps.get(map)?.map.submit(withData);
  }

  /** Resolves to the ids of the calls that the maps give back without having started them. */
  async withdraw(): Promise<number[]> {
    return (await Promise.all([...this.#maps.values()].map(({ map }) => map.withdraw()))).flat();
  }

  /** Closes a map to further calls. The map that owns the shared cluster stays open until `end`. */
  finish({ map: id }: Request<"finish">): void {
    const { map } = this.#maps.get(id) ?? {};
    if (map !== undefined && this.#cluster.isOwner(map)) map.dismissProcesses();
    else map?.finish();
  }

  /** Resolves when all calls have ended, and the maps' jobs are cancelled. */
  async end(): Promise<void> {
    if (this.#maps.size + this.folders.length === 0) return;
    for (const endsOwner of [false, true]) {
      const maps = [...this.#maps.values()].filter(
        ({ map }) => endsOwner || !this.#cluster.isOwner(map),
      );
      for (const { map } of maps) map.finish();
      await Promise.all(maps.map(({ ended }) => ended));
    }
    await Promise.all([endKeptJobs(), ...this.folders.splice(0).map((one) => one.release())]);
  }

  #send(outcome: SubmittedOutcome): Promise<void> {
    const { id: position } = outcome;
    if ("failure" in outcome)
      return this.#answers.send({ event: "failed", position, ...callErrorFields(outcome.failure) });
    const { data, durationMs: ms, isReplayed } = outcome;
    return this.#answers.sendValues([{ position, data, ms, isReplayed, isTrusted: true }]);
  }
}
