// What was taken stays as it was, whatever becomes of the values meanwhile.
import { expect, test } from "vitest";
import { decodeValue, encodeValue, registerClass, SavedValues } from "../index.js";

class Subject {
  band = 1;
  readonly tags = ["a"];
  label() {
    return `${this.band}${this.tags.join("")}`;
  }
}

class Secret {
  #value: number;
  constructor(value: number) {
    this.#value = value;
  }
  change(value: number) {
    this.#value = value;
  }
  reveal() {
    return this.#value;
  }
}

const sent = async (value: unknown, saved: SavedValues) =>
  (await decodeValue((await encodeValue(value, { saved })).frames)) as never;

test("later changes to nested data, buffers and instances have no effect", async () => {
  const shared = { deep: [1, { x: 1 }] as [number, { x: number }] };
  const value = {
    shared,
    again: shared,
    image: new Float32Array([1, 2]),
    bytes: Buffer.from("ab"),
    map: new Map([["k", [1]]]),
    set: new Set([1]),
    when: new Date(0),
    page: new URL("http://localhost/?page=1"),
    subject: new Subject(),
    sparse: Object.assign(new Array<number>(3), { 2: 3, note: "n" }),
    cycle: undefined as unknown,
  };
  value.cycle = value;
  const taken = new SavedValues().take(value);
  shared.deep[1].x = 2;
  value.image.fill(9);
  value.bytes.write("zz");
  value.map.get("k")?.push(2);
  value.set.add(2);
  value.when.setTime(5);
  value.page.searchParams.set("page", "2");
  value.subject.band = 2;
  value.subject.tags.push("b");
  value.sparse.push(4);
  expect(taken.shared).toEqual({ deep: [1, { x: 1 }] });
  expect(taken.image).toEqual(new Float32Array([1, 2]));
  expect(taken.map).toEqual(new Map([["k", [1]]]));
  expect(taken.set).toEqual(new Set([1]));
  expect(taken.when).toEqual(new Date(0));
  expect(taken.again).toBe(taken.shared);
  expect(taken.cycle).toBe(taken);
  expect(taken.bytes).toEqual(Buffer.from("ab"));
  expect(taken.page.href).toBe("http://localhost/?page=1");
  expect(taken.subject).toBeInstanceOf(Subject);
  expect(taken.subject.label()).toBe("1a");
  expect(1 in taken.sparse).toBe(false);
  expect(taken.sparse).toMatchObject({ length: 3, note: "n" });
});

test("functions keep their captured values, also when nested in data", async () => {
  let factor = 2;
  const settings = { offset: 1 };
  const scale = (x: number) => x * factor;
  const f = (x: number) => scale(x) + settings.offset;
  const saved = new SavedValues();
  const options = saved.take({ f });
  factor = 100;
  settings.offset = 100;
  const { f: loaded } = (await sent(options, saved)) as { f: typeof f };
  expect(loaded(3)).toBe(7);
  expect(options.f(3)).toBe(400);
});

test("an instance with a custom encoding is encoded immediately", async () => {
  registerClass(Secret, {
    encode: (secret) => secret.reveal(),
    decode: (x: number) => new Secret(x),
  });
  const secret = new Secret(1);
  const saved = new SavedValues();
  const taken = saved.take([secret]);
  secret.change(2);
  const [back] = (await sent(taken, saved)) as [Secret];
  expect(back.reveal()).toBe(1);
});

test("overlapping windows of a signal are not copied one by one", () => {
  const signal = new Float64Array(10_000).map((_, i) => i);
  const windows = Array.from({ length: 5_000 }, (_, i) => signal.subarray(i, i + 5_000));
  const taken = new SavedValues().take(windows);
  signal.fill(0);
  expect(taken[4_000]?.[7]).toBe(4_007);
  expect(new Set(taken.map(({ buffer }) => buffer)).size).toBeLessThan(5);
});

test("values that cannot be copied are left to the encoder", () => {
  const promise = Promise.resolve(1);
  const throwing = {
    get field() {
      throw new Error("no");
    },
  };
  expect(new SavedValues().take([promise])[0]).toBe(promise);
  expect(new SavedValues().take(throwing)).toBe(throwing);
});
