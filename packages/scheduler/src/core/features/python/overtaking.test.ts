// Data that Dask clients scatter again, in numbers too large for an argument list.
// scenarios/overtaking.txt covers the usual case.
import { clientId, taskKey } from "@acme/protocol";
import { expect, it } from "vitest";
import { ClientState } from "../../engine/model.js";
import { Turn } from "../../engine/turn.js";
import { newOutbox } from "../../outbox.js";
import { newState } from "../table.js";
import { freedAtMs } from "./overtaking.js";

it("finds one value among many that was just released", () => {
  const turn = new Turn(newState({ id: "Scheduler-1" }), newOutbox(), 1_000);
  const client = new ClientState(clientId("Client-1"));
  const keys = Array.from({ length: 200_000 }, (_, i) => taskKey(`d${i}`));
  client.releasedData = new Map([[taskKey("d7"), 990]]);
  expect(freedAtMs(turn, client, keys)).toBe(1_015);
  expect(freedAtMs(turn, client, keys.slice(8))).toBe(0);
});
