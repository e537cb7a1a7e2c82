// Finds the way from a slot to the program at which the lines of its Python processes end (see `line-frames.ts`).
import type { LineRequest } from "@acme/protocol";
import type { LineHub } from "@acme/python";

/** Registered, since workers load their own copy of this module. */
const hubKey = Symbol.for("acme.lineHub");
const globals = globalThis as { [hubKey]?: LineHub };

/** Lets the slots that share this thread reach the program directly. */
export function provideLineHub(hub: LineHub): void {
  globals[hubKey] = hub;
}

export function hubFor({ hub }: LineRequest): Pick<LineHub, "connect"> {
  const own = globals[hubKey];
  return own !== undefined && own.id === hub ? own : { connect: () => () => undefined };
}
