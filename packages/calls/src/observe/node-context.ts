// A result may depend on the program's command line or on the time zone, and is then outdated when they change.
// `hookArguments` and `hookTimeZone` record whether a call's JavaScript code uses them.

import { argumentParsers, contextNames } from "@acme/changes/records";
import { type AnyFunction, type HookContext, intercept } from "./node-intercept.js";
import { keepCloneable } from "./node-variables.js";

function isInParser(): boolean {
  const packages = `${new Error().stack}`.match(/(?<=\/node_modules\/)[^/]+/g) ?? [];
  return packages.some((name) => argumentParsers.test(name));
}

export function hookArguments({ recording, findCaller }: HookContext): void {
  const { argv } = process;
  let isRecorded = false;
  const handler: ProxyHandler<string[]> = {
    get(target, name) {
      // The first two are Node and the script.
      if (!isRecorded && !recording.isSuspended && name !== "0" && name !== "1") {
        const caller = findCaller(handler.get as AnyFunction);
        isRecorded = caller === "user" || (caller === "package" && isInParser());
        if (isRecorded) recording.addPersistent({ kind: "V", path: contextNames.commandLine });
      }
      return Reflect.get(target, name);
    },
  };
  process.argv = new Proxy(argv, handler);
  keepCloneable(process.argv, argv);
}

const localMethods =
  /^(?:[gs]et(?:FullYear|Year|Month|Date|Day|Hours|Minutes|TimezoneOffset)|to(?:Locale)?(?:Date|Time)?String)$/;

/** Whether `Date` takes these arguments as a local time. A date alone in ISO format is in UTC. */
const isLocalTime = (args: readonly unknown[]): boolean =>
  args.length > 1 ||
  (typeof args[0] === "string" && !/^[\d-]+$|(?:Z|GMT|UTC|:\d\d.*[+-]\d\d:?\d\d)$/.test(args[0]));

const namesZone = (args: readonly unknown[]): boolean =>
  (args[1] as Intl.DateTimeFormatOptions | undefined)?.timeZone !== undefined;

/** The first use counts for all calls of the executor, so the hooks are then removed. */
export function hookTimeZone({ recording, findCaller }: HookContext): void {
  const undoSteps: (() => void)[] = [];
  const hook = (holder: object, name: string, isLocal: (args: unknown[]) => boolean) => {
    const original: unknown = Reflect.get(holder, name);
    intercept(holder, name, (args, proceed, trap) => {
      const mayCount = undoSteps.length > 0 && recording.isOn && isLocal(args);
      if (mayCount && recording.counts(findCaller(trap))) {
        recording.addPersistent({ kind: "V", path: contextNames.timeZone });
        for (const undo of undoSteps.splice(0)) undo();
      }
      return proceed();
    });
    const hooked: unknown = Reflect.get(holder, name);
    // The constructor stays, since modules may have kept it and compare it with `date.constructor`.
    if (name === "Date") Date.prototype.constructor = hooked as DateConstructor;
    else
      undoSteps.push(
        () => Reflect.get(holder, name) === hooked && Reflect.set(holder, name, original),
      );
  };
  for (const name of Object.getOwnPropertyNames(Date.prototype)) {
    if (localMethods.test(name)) hook(Date.prototype, name, (args) => !namesZone(args));
  }
  hook(Date, "parse", (args) => isLocalTime(args.slice(0, 1)));
  hook(globalThis, "Date", isLocalTime);
  hook(Intl, "DateTimeFormat", (args) => !namesZone(args));
}
