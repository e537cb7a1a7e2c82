// The `acme` command may run acme's modules from one script instead of their files (see packages/acme/src/joined).
// Code that loads modules must then not make second copies of them.

/** @internal */
export interface JoinedModules {
  /** Returns the exports of the module with this URL, or undefined if the script does not have it. */
  find(url: string): Record<string, unknown> | undefined;
  /** Makes Node's loaders hand out these modules. That takes a thread, so it is left until other code is loaded. */
  share(): void;
}

/** Undefined if the modules of this thread come from their files. */
export const joinedModules: JoinedModules | undefined = Reflect.get(
  globalThis,
  Symbol.for("acme.joinedModules"),
);
