// Heavy entries make room for each other; light ones go by their number alone.
import { expect, it } from "vitest";
import { LruMap } from "./lru-map.js";

it("evicts the least recently used large entries, but never the one being weighed", () => {
  const map = new LruMap<string, number>(10, 100);
  const put = (key: string, bytes: number) => {
    map.set(key, bytes);
    map.setSize(key, bytes);
  };
  const kept = () => ["light", "a", "b", "c", "huge"].filter((key) => map.has(key));
  put("light", 10);
  put("a", 50);
  put("b", 50);
  map.get("a");
  put("c", 50);
  expect(kept()).toEqual(["light", "a", "c"]);
  put("huge", 500);
  expect(kept()).toEqual(["light", "huge"]);
  put("a", 50);
  put("b", 50);
  expect(kept()).toEqual(["light", "a", "b"]);
});
