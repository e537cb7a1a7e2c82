// The state that one peer can make the scheduler keep is bounded: metadata, topics, their events,
// and dropped clients, which are checked rarely however many there are.
import { clientId, WholeFloat } from "@acme/protocol";
import { expect, it } from "vitest";
import { play } from "../scenarios/run.js";
import { ClientState } from "./engine/model.js";
import { Turn } from "./engine/turn.js";
import { getMetadata, setMetadata } from "./features/coordination/metadata.js";
import { logEvent, subscribe } from "./features/coordination/topics.js";
import { newState } from "./features/table.js";
import { coreLimits } from "./limits.js";
import { newOutbox } from "./outbox.js";

const newTurn = () => new Turn(newState({ id: "Scheduler-1" }), newOutbox(), 1_000);

it("limits the size of metadata, but still allows changing existing entries", () => {
  const { state } = newTurn();
  const most = coreLimits.metadataBytes;
  expect(setMetadata(state, ["a"], new Uint8Array(most / 2))).toBeNull();
  expect(setMetadata(state, ["b"], new Uint8Array(most / 2))).toContain("at most");
  expect(setMetadata(state, ["b", "c"], "small")).toBeNull();
  expect(setMetadata(state, ["a"], new Uint8Array(most - 1_000))).toBeNull();
  const deep = Array.from({ length: coreLimits.metadataDepth + 1 }, (_, i) => `d${i}`);
  expect(setMetadata(state, deep, 1)).toContain("keys");
});

it("round-trips dictionaries with any Python key, and rejects other keys", () => {
  const { state } = newTurn();
  const odd = new Map([["a", new Map([[new Map(), 1]])]]);
  expect(setMetadata(state, ["job"], odd)).toContain("cannot store this dictionary");
  const given = new Map<unknown, unknown>([
    [null, 1],
    [[1, null, "b"], new WholeFloat(2)],
    [true, [new Map([[1.5, "x"]])]],
    [Uint8Array.of(1), new Map([[new WholeFloat(3), null]])],
  ]);
  expect(setMetadata(state, ["job"], given)).toBeNull();
  expect(getMetadata(state, ["job"])).toEqual(given);
  // Equal in Python, which keeps the key that came first.
  expect(setMetadata(state, ["job", 1], "one")).toBeNull();
  expect(getMetadata(state, ["job"])).toEqual(new Map([...given, [true, "one"]]));
});

it("frees the space of overwritten metadata, including whole dictionaries", () => {
  const { state } = newTurn();
  expect(setMetadata(state, ["job"], "done")).toBeNull();
  const before = state.metadataBytes;
  for (let i = 0; i < 100; i++) {
    expect(setMetadata(state, ["job", `step-${i}`, "state"], i)).toBeNull();
    expect(setMetadata(state, ["job"], new Map([["a", new Map([["b", i]])]]))).toBeNull();
    expect(setMetadata(state, ["job", "a", "c"], [i])).toBeNull();
    expect(state.metadataBytes).toBeGreaterThan(before);
    expect(setMetadata(state, ["job"], "done")).toBeNull();
  }
  expect(state.metadataBytes).toBe(before);
});

it("evicts the oldest topics and events, and still forwards oversized events", () => {
  const turn = newTurn();
  const { topics } = turn.state;
  for (let i = 0; i < 3 * coreLimits.topics; i++) logEvent(turn, `topic-${i}`, "x");
  expect(topics.events.size).toBeLessThanOrEqual(coreLimits.topics);
  for (let i = 0; i < 2 * coreLimits.events; i++) logEvent(turn, `topic-${i % 50}`, i);
  const kept = [...topics.events.values()].reduce((sum, events) => sum + events.length, 0);
  expect(kept).toBe(topics.eventCount);
  expect(kept).toBeLessThanOrEqual(coreLimits.events);

  for (let i = 0; i < 2_000; i++) logEvent(turn, `topic-${i % 7}`, Array(500).fill(i));
  expect(topics.values).toBeLessThanOrEqual(coreLimits.allEventValues);
  for (let i = 0; i < 2_000; i++) logEvent(turn, "topic-0", Array(500).fill(i));
  expect(topics.values).toBeLessThanOrEqual(coreLimits.allEventValues);
  expect(topics.events.get("topic-0")?.at(-1)?.[1]).toEqual(Array(500).fill(1_999));

  for (let i = 0; i < 2_000; i++) logEvent(turn, ["topic-0", `other-${i}`], Array(500).fill(i));
  expect(topics.values).toBeLessThanOrEqual(coreLimits.allEventValues);
  expect(topics.events.get("topic-0")?.at(-1)?.[1]).toEqual(Array(500).fill(1_999));

  const client = new ClientState(clientId("c1"));
  client.link = 7;
  subscribe(turn, client, "topic-0");
  const before = topics.events.get("topic-0")?.length;
  logEvent(turn, "topic-0", Array(coreLimits.eventValues).fill(0));
  expect(topics.events.get("topic-0")?.length).toBe(before);
  expect(turn.out.links.get(7 as never)).toHaveLength(1);
});

it("limits the total number of subscribed topics", () => {
  const turn = newTurn();
  const client = new ClientState(clientId("c1"));
  for (let i = 0; i < coreLimits.topics + 10; i++) subscribe(turn, client, `topic-${i}`);
  expect(turn.state.topics.subscribers.size).toBe(coreLimits.topics);
  expect(turn.out.log.map(({ event }) => event)).toContain("too-many-topics");
});

it("releases a disconnected client's keys without checking in every step", () => {
  const commands = [
    "worker w1",
    "client c1",
    "graph c1 a",
    "finish w1 a",
    "lose c1",
    "time 600000",
  ];
  const { state } = play(commands.map((one) => `${one}\n----\n`).join("\n")).world;
  expect([state.clients.size, state.tasks.size]).toEqual([0, 0]);
});
