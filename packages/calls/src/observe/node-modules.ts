// A JavaScript result is outdated when code that it used has changed. `LoadedModules` records the user's modules,
// the installed packages and the native addons that an executor loads, each once. An addon is recorded as a gap,
// because the files that it opens cannot be observed.
import { existsSync, realpathSync } from "node:fs";
import { createRequire } from "node:module";
import { extname } from "node:path";
import { orElse } from "@acme/runtime/values";
import { type ModuleEvent, type ModuleWatch, watchModules } from "@acme/serialize";
import { intercept } from "./node-intercept.js";
import { type Owner, Packages } from "./node-packages.js";
import type { Version } from "./node-record-list.js";
import type { Recording } from "./node-recording.js";

/** The version of a module that runs from its stored copy, and whose file is gone. */
const noVersion: Version = { size: 0, mtimeMs: 0, ino: 0, ctimeMs: 0, dev: 0 };

/** Node's modules that open files without `fs`. Hooking them would load them, which prints a warning. */
const nativeModules = ["sqlite", "wasi"];

export class LoadedModules {
  readonly onLoaderRead: ModuleWatch["onLoaderRead"];
  readonly #recording: Recording;
  readonly #packages = new Packages((file, name) => this.#onPackage(file, name));
  /** Undefined during the first events, which starting the watch may cause. */
  readonly #watch: ModuleWatch | undefined;
  #isReceiving = false;
  /** The version of each module when it was recorded. An `import` with a new query loads it again. */
  readonly #modules = new Map<string, number>();
  readonly #addons = new Set<string>();
  /** Node's list of the built-in modules that it has loaded, and how many of them have been examined. */
  readonly #builtins: readonly string[] = Reflect.get(process, "moduleLoadList") ?? [];
  #builtinCount = this.#builtins.length;

  constructor(recording: Recording) {
    this.#recording = recording;
    this.#watch = watchModules((event) => {
      // Events from the hooks thread are older, and tell who has asked for a package.
      this.#receive();
      recording.quietly(() => this.#onEvent(event));
    });
    this.onLoaderRead = this.#watch.onLoaderRead;
    intercept(process, "dlopen", ([, file], proceed) => {
      const result = proceed();
      const owner = this.ownerOf(String(file));
      if (owner === "user" || owner === "package") this.#onAddon(String(file));
      return result;
    });
  }

  #receive(): void {
    if (this.#isReceiving) return;
    this.#isReceiving = true;
    this.#watch?.receive();
    this.#isReceiving = false;
  }

  ownerOf(file: string): Owner {
    const owner = this.#packages.ownerOf(file);
    if (owner === "user" || owner === "acme") return owner;
    this.#receive();
    return this.#packages.ownerOf(file);
  }

  /** Records what was loaded without passing through this thread's hooks. */
  catchUp(): void {
    this.#receive();
    while (this.#builtinCount < this.#builtins.length) {
      const name = this.#builtins[this.#builtinCount++]?.replace("NativeModule ", "") ?? "";
      if (nativeModules.includes(name)) this.#onAddon(`node:${name}`);
    }
  }

  #onEvent(event: ModuleEvent): void {
    if (event.type === "named") {
      const name = /^(?:@[\w.-]+\/)?[\w-][\w.-]*(?=\/|$)/.exec(event.specifier)?.[0];
      if (name !== undefined) this.#packages.addUsersName(name);
    } else if (event.type === "resolved") this.#packages.addFile(event.path, event.parent);
    else if (event.type === "missing") this.#onMissing(event.path);
    else if (this.#packages.ownerOf(event.path) !== "user")
      this.#packages.addFile(event.path, undefined);
    else {
      const { version = noVersion } = event;
      const path = orElse(() => realpathSync.native(event.path), event.path);
      if (this.#modules.get(path) === version.ctimeMs) return;
      this.#modules.set(path, version.ctimeMs);
      this.#recording.addPersistent({ kind: "C", path, version });
    }
  }

  /** Code may catch the error, and would use the module if there were one. */
  #onMissing(path: string): void {
    if (this.#packages.ownerOf(path) !== "user") return;
    const endings = extname(path) === "" ? [".js", ".json", ".ts", "/index.js"] : [""];
    for (const file of endings.map((one) => path + one))
      if (!existsSync(file)) this.#recording.addPersistent({ kind: "N", path: file });
  }

  #onPackage(file: string, name: string): void {
    this.#recording.addPersistent({ kind: "I", path: file });
    if (!addonPackages.has(name)) return;
    // acme may have loaded the addon for itself, in which case Node will not load it again.
    const loaded = Object.keys(createRequire(import.meta.url).cache);
    for (const path of loaded)
      if (path.endsWith(".node") && path.includes(name)) this.#onAddon(path);
  }

  #onAddon(path: string): void {
    if (this.#addons.has(path)) return;
    this.#addons.add(path);
    this.#recording.addPersistent({ kind: "G addon", path });
  }
}

/** acme's dependencies whose native code can open files. */
const addonPackages = new Set(["koffi"]);
