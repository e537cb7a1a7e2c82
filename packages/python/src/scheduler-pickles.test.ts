// What is taken out of pickled plugins and functions, and what is not.
import { describe, expect, it } from "vitest";
import { type PickleNode, type PyGlobal, PyObject, pyCall, pyGlobal } from "./pickle/nodes.js";
import { readPickle } from "./pickle/read-pickle.js";
import { writePickle } from "./pickle/write-pickle.js";
import { readProgressRequest, spreadPlugin, uploadedFile } from "./scheduler-pickles.js";

const plugin = (name: string, state: [PickleNode, PickleNode][]) =>
  writePickle(
    new PyObject("new", pyGlobal("distributed.diagnostics.plugin", name), [], {
      state: new Map(state),
    }),
  ).bytes;

const data = new TextEncoder().encode("x = 1");

describe("the file of a plugin that uploads one", () => {
  it("is read", () => {
    const pickle = plugin("SchedulerUploadFile", [
      ["filename", "mod.py"],
      ["data", data],
      ["load", false],
    ]);
    expect(uploadedFile(pickle)).toEqual({ filename: "mod.py", data, load: false });
  });

  it.each([
    ["../mod.py", data],
    ["..", data],
    ["mod.py", "text"],
  ])("is ignored if it is called %s and holds %s", (filename, held) => {
    const pickle = plugin("SchedulerUploadFile", [
      ["filename", filename],
      ["data", held],
    ]);
    expect(uploadedFile(pickle)).toBeNull();
  });

  it("is null for other plugins", () => {
    expect(uploadedFile(plugin("SchedulerPlugin", []))).toBeNull();
  });
});

describe("the workers' part of a scheduler plugin", () => {
  const made = (pickle: Uint8Array) => {
    const spread = spreadPlugin(pickle);
    const { callable } = readPickle(spread!.plugin) as PyObject;
    return [spread?.to, (callable as PyGlobal).name];
  };

  it("is an install plugin for workers, or for nannies if workers must restart", () => {
    const pip = (again: boolean) => plugin("PipInstall", [["restart_workers", again]]);
    expect(made(pip(false))).toEqual(["workers", "_InstallWorkerPlugin"]);
    expect(made(pip(true))).toEqual(["nannies", "_InstallNannyPlugin"]);
  });

  it("is a folder, unless it is for the scheduler alone", () => {
    const folder = (mode: string) => plugin("UploadDirectory", [["mode", mode]]);
    expect(made(folder("workers"))).toEqual(["nannies", "_UploadDirectoryNannyPlugin"]);
    expect(spreadPlugin(folder("scheduler"))).toBeNull();
  });

  it("is null for other plugins", () => {
    expect(spreadPlugin(plugin("SchedulerPlugin", [["restart_workers", true]]))).toBeNull();
  });
});

it("does not mistake other functions for a progress bar", () => {
  expect(readProgressRequest(writePickle(pyCall("builtins", "print", 1)).bytes)).toBeNull();
  expect(readProgressRequest(writePickle(pyGlobal("os", "system")).bytes)).toBeNull();
});
