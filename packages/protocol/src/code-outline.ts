// An edit of the user's code should outdate stored results only if it can change them. To decide that, each Python
// or JavaScript module is reduced to an "outline": its top-level parts without comments and layout, and what each
// refers to. This file has the types. `outline.py` and `outlineModule` make outlines, and `changedCode` compares
// them.

/** What code can read of a function or module without running it: its type hints, docstrings or source text. */
export type CodeAspect = "types" | "docs" | "text";

/** One top-level statement, or one name that a statement imports or exports. Empty fields may be missing. */
export interface CodePart {
  /** A hash of what it does. */
  readonly code: string;
  /** Hashes of its type hints and of its docstrings, which count only where they are read. */
  readonly types?: string;
  readonly docs?: string;
  /** A hash of the names of its local variables, which count only where code may look variables up. */
  readonly variables?: string;
  /** The name that it defines. A default export is called `default MODULE`, and `default` names all of them. */
  readonly name?: string;
  /** Whether defining that name is its only effect, as for a function without decorators. */
  readonly isPlain?: boolean;
  /** Whether that name holds a literal, or is from the standard library. Calls leave no record of using those. */
  readonly isValue?: boolean;
  /** Whether it is handed to a decorator that may read its hints and docstrings. */
  readonly isInspected?: boolean;
  /** For an imported name, the name in the module that it comes from. */
  readonly imports?: string;
  /** The variables, attributes and modules that it names, and those that only its type hints name. */
  readonly names?: readonly string[];
  readonly typeNames?: readonly string[];
  /** Those of `names` that are variables of its own module or function. */
  readonly bareNames?: readonly string[];
  /**
   * The names that it may take from another module: attributes, imported names and the words of its texts. The
   * last name of a text such as `"site.settings"` is also there in single quotes.
   */
  readonly words?: readonly string[];
  /** The functions and modules that it uses as values, rather than to call them or take an attribute. */
  readonly passed?: readonly string[];
  /** The modules whose names it enumerates (`listed`), and those that it imports with `*` (`stars`). */
  readonly listed?: readonly ModuleName[];
  readonly stars?: readonly ModuleName[];
  /** Whether only its function body enumerates the `listed` modules. Code compiled by Numba, say, cannot do that. */
  readonly listsWhenRun?: boolean;
  /** The modules in which it looks up computed names, and regular expressions for those. */
  readonly lookups?: readonly (readonly [module: ModuleName, pattern: string])[];
  /** Whether it may get hold of any module, as `import_module` does. */
  readonly loadsModules?: boolean;
  /** The values that it turns into text, which for a JavaScript function is its source. */
  readonly printed?: readonly string[];
  /** The aspects that it may read of any module. With `variables`, it may look up a variable by any name. */
  readonly reads?: readonly (CodeAspect | "variables")[];
}

/**
 * The last name of a module, without its extension. `""` is the part's own module, `"*"` is every module, and
 * `"?"` is an object that may be a module if any part loads modules.
 */
export type ModuleName = string;

/**
 * What calls were seen to do with a module, or with one of its top-level names. `listed` means that its names
 * were enumerated. The name is empty for the module itself, and `*` if it is not known which functions ran.
 */
export type CodeUse = readonly [path: string, use: "ran" | "listed" | CodeAspect, name: string];
