// To tell later whether a result is outdated, acme records the files, variables and modules that a JavaScript
// function uses. `observeExecutor` installs the hooks for this, from the other `node-*.ts` files. A map with a run
// folder calls it before its function is loaded, so that the hooks also see what modules do while they are loaded.
import { syncBuiltinESMExports } from "node:module";
import { listenToReads } from "@acme/runs/write";
import { runningTask } from "@acme/runtime/task";
import { callerFinder } from "./node-callers.js";
import { hookArguments, hookTimeZone } from "./node-context.js";
import { hookFs } from "./node-fs.js";
import { hookGaps } from "./node-gaps.js";
import { LoadedModules } from "./node-modules.js";
import { hasUsersCode } from "./node-packages.js";
import { Recording } from "./node-recording.js";
import { type NodeRecorder, nodeRecorder, provideNodeRecorder } from "./node-records.js";
import { hookVariables } from "./node-variables.js";
import { NodeMarks } from "./overwrites/node-marks.js";

/** Does nothing outside an executor, or in one that is already observed. */
export function observeExecutor(): void {
  if (nodeRecorder() !== undefined || runningTask()?.replaceExecutor === undefined) return;
  // Nobody knows what that code has read and kept.
  if (hasUsersCode()) replaceExecutor("it has run code that was not observed");
  provideNodeRecorder(installHooks());
}

function replaceExecutor(reason: string): never {
  runningTask()?.replaceExecutor?.(reason);
  throw new Error(`an executor can be replaced only during a task: ${reason}`);
}

function installHooks(): NodeRecorder {
  const recording = new Recording();
  const modules = new LoadedModules(recording);
  const context = { recording, findCaller: callerFinder((file) => modules.ownerOf(file)) };
  hookFs(context, modules.onLoaderRead);
  hookVariables(context);
  hookArguments(context);
  hookTimeZone(context);
  // This comes last, because it must see the caller of `Worker` instead of another hook.
  hookGaps(context);
  syncBuiltinESMExports();
  listenToReads({
    isOn: () => recording.isOn,
    note: (path, second) => recording.add({ kind: "O", path, second }),
  });
  let marks: NodeMarks | undefined;
  return {
    takeOutside() {
      modules.catchUp();
      return recording.takeOutside();
    },
    beginTask() {
      recording.isInTask = true;
    },
    endTask() {
      recording.isInTask = false;
    },
    beginCall(logs) {
      modules.catchUp();
      if (marks?.logs !== logs) marks = new NodeMarks(logs, (record) => recording.add(record));
      recording.beginCall(marks);
    },
    endCall() {
      modules.catchUp();
      return recording.endCall();
    },
    peekCall: () => recording.callText,
    onRecord(listener) {
      recording.onCallRecord = listener;
    },
    unrecorded: (work) => recording.unrecorded(work),
    replaceExecutor,
  };
}
