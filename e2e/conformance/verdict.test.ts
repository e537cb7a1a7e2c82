// How two outcomes of a program are judged.
import { describe, expect, it } from "vitest";
import { judge, worst } from "./verdict.js";

const raised = { class: "builtins.ValueError", text: "no" };

describe("two outcomes", () => {
  it("match if their values are equal, in any key order", () => {
    expect(judge({ value: { a: 1, b: [2] } }, { value: { b: [2], a: 1 } }).verdict).toBe("same");
    expect(judge({ raised, traceback: "x" }, { raised, traceback: "y" }).verdict).toBe("same");
  });

  it("match if acme adds a message to an exception that Dask raises without one", () => {
    const silent = { class: raised.class, text: "" };
    expect(judge({ raised: silent }, { raised }).verdict).toBe("same");
    expect(judge({ raised }, { raised: silent }).verdict).toBe("differs");
  });

  it("differ if values or exceptions differ, or if both lose a process", () => {
    expect(judge({ value: 1 }, { value: 2 }).note).toBe("1 → 2");
    expect(judge({ value: 1 }, { raised }).note).toBe("1 → builtins.ValueError: no");
    expect(judge({ crashed: "signal SIGKILL" }, { crashed: "signal SIGKILL" }).verdict).toBe(
      "differs",
    );
  });

  it("count as a refusal if acme reports that it would need Python", () => {
    const text = "run_function needs Python in the scheduler";
    const refused = judge({ value: 1 }, { raised: { class: "builtins.RuntimeError", text } });
    expect(refused).toEqual({ verdict: "refused", note: text });
  });
});

it("an API name gets the worst verdict of its programs", () => {
  expect(worst(["same", "differs", "refused"])).toBe("differs");
  expect(worst(["same", "refused"])).toBe("refused");
  expect(worst([])).toBe("no case");
});
