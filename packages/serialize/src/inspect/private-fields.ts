// Reads the private fields of an object or class, which only the inspector shows.
import { runInThisContext } from "node:vm";
import { resolveHandle } from "./inspector.js";
import { type RemoteObject, sendCommand } from "./inspector-session.js";

const slotName = "acme.serialize.holder";
const objectGroup = "acme.serialize.private";

export function privateValues(holder: object): unknown[] {
  const mainGlobal = runInThisContext("globalThis") as Record<symbol, unknown>;
  mainGlobal[Symbol.for(slotName)] = holder;
  try {
    const { objectId } = sendCommand<{ result: RemoteObject }>("Runtime.evaluate", {
      expression: `globalThis[Symbol.for("${slotName}")]`,
      objectGroup,
    }).result;
    const { privateProperties = [] } = sendCommand<{
      privateProperties?: readonly { readonly value?: RemoteObject }[];
    }>("Runtime.getProperties", { objectId, ownProperties: true });
    return privateProperties.map(({ value }) => resolveHandle(value));
  } finally {
    delete mainGlobal[Symbol.for(slotName)];
    sendCommand("Runtime.releaseObjectGroup", { objectGroup });
  }
}
