// Lists the commands of a shell script in the order of its text, with their words expanded as far as that is possible
// without running it. What is known only at run time becomes `runtimeMarker`. The entry point is `readCommands`; its
// callers search the commands for the files that a script uses.
import type {
  Assignment,
  Command,
  CommandExpansionPart,
  ParameterExpansionPart,
  ProcessSubstitutionPart,
  Redirection,
  SyntaxNode,
  TestExpression,
  Word,
  WordPart,
} from "unbash";
import { runtimeMarker } from "./script-places.js";
import { childrenOf, parseInPieces, unconditionalCommands } from "./shell-syntax.js";

/** A simple command. The words of a loop, a `case`, a test and an array are listed as one too. */
export interface ShellCommand {
  /** The program and its arguments, followed by its input from `<` or `<<<`. */
  readonly words: readonly string[];
  /** The files that it is redirected to. */
  readonly outputs: readonly string[];
  readonly isUnconditional: boolean;
}

export interface ShellListener {
  /** The environment, which the script's assignments update. */
  readonly variables: Map<string, string>;
  onCommand(command: ShellCommand): void;
  onAssignment?(name: string): void;
}

/** Passes each command to the listener, those of a substitution before the command around it. */
export function readCommands(text: string, listener: ShellListener): void {
  const scripts = parseInPieces(text.replaceAll("\r\n", "\n"));
  const unconditional = scripts.length === 1 ? scripts.flatMap(unconditionalCommands) : [];
  const reader = new CommandReader(listener, new Set(unconditional));
  for (const script of scripts) reader.visit(script);
}

/** The files that a command visibly writes. */
export function writtenBy({ words: [program = "", ...args], outputs }: ShellCommand): string[] {
  const editsInPlace = program === "sed" && args.some((word) => /^(?:-i|--in-place)/.test(word));
  if (program === "tee" || editsInPlace) return [...outputs, ...args];
  if (/^(?:cp|mv|ln|install|rsync)$/.test(program)) return [...outputs, ...args.slice(-1)];
  // `R CMD BATCH fit.R fit.out` writes its second file.
  const batchFiles = args[1] === "BATCH" ? args.slice(2).filter((word) => word[0] !== "-") : [];
  return [...outputs, ...batchFiles.slice(1)];
}

/** Walks a syntax tree, tracks the assignments, and reports each command to the listener. */
class CommandReader {
  readonly #listener: ShellListener;
  readonly #unconditional: ReadonlySet<SyntaxNode>;

  constructor(listener: ShellListener, unconditional: ReadonlySet<SyntaxNode>) {
    this.#listener = listener;
    this.#unconditional = unconditional;
  }

  visit(node: SyntaxNode): void {
    switch (node.type) {
      case "Command":
        this.#readCommand(node);
        return;
      case "Redirected":
        this.visit(node.command);
        this.#report(["{"], node.redirects);
        return;
      case "For":
      case "Select":
        this.#report(["for", ...this.#expandAll(node.wordlist ?? [])]);
        this.visit(node.body);
        return;
      case "Case":
        this.#report(["case", this.#expand(node.word)]);
        for (const item of node.items) this.visit(item);
        return;
      case "TestCommand":
        this.#report(["[[", ...this.#testOperands(node.expression)]);
        return;
      default:
        for (const child of childrenOf(node)) this.visit(child);
    }
  }

  #readCommand(command: Command): void {
    for (const one of command.prefix) if (one.type === "Assignment") this.#assign(one);
    const words: string[] = [];
    for (const one of [...(command.name ? [command.name] : []), ...command.args]) {
      if (one.type === "Assignment") this.#assign(one);
      else words.push(this.#expand(one));
      if (isFilterProgram(one, words)) words[words.length - 1] = runtimeMarker;
    }
    this.#report(words, command.redirects, this.#unconditional.has(command));
  }

  #report(
    args: readonly string[],
    redirects: readonly Redirection[] = [],
    isUnconditional = false,
  ): void {
    const words = [...args];
    const outputs: string[] = [];
    for (const redirect of redirects) {
      if (redirect.type === "HereDoc") this.visit(redirect.body);
      else if (redirect.target !== undefined) {
        const target = this.#expand(redirect.target);
        const isDescriptor = redirect.operator.endsWith("&") && /^\d*-?$/.test(target);
        if (!isDescriptor) (redirect.operator.includes(">") ? outputs : words).push(target);
      }
    }
    this.#listener.onCommand({ words, outputs, isUnconditional });
  }

  #assign({ name, value, append }: Assignment): void {
    const { variables } = this.#listener;
    if (value.type === "ArrayValue") {
      this.#report(this.#expandAll(value.elements));
      variables.set(name, runtimeMarker);
    } else variables.set(name, (append ? this.#valueOf(name) : "") + this.#expand(value));
    this.#listener.onAssignment?.(name);
  }

  /** Leaves out the patterns that a value is compared with, whose stars are not globs. */
  #testOperands(test: TestExpression): string[] {
    if (test.type === "TestUnary") return [this.#expand(test.operand)];
    if (test.type === "TestNot") return this.#testOperands(test.operand);
    if (test.type === "TestGroup") return this.#testOperands(test.expression);
    if (test.type === "TestLogical") return test.operands.flatMap((one) => this.#testOperands(one));
    return this.#expandAll([test.left, test.right]).slice(0, test.operator.includes("=") ? 1 : 2);
  }

  #expandAll(words: readonly Word[]): string[] {
    return words.map((word) => this.#expand(word));
  }

  #expand(word: Word): string {
    return word.parts === undefined ? word.value : this.#expandParts(word.parts);
  }

  #expandParts(parts: readonly WordPart[]): string {
    return parts.map((part) => this.#expandPart(part)).join("");
  }

  #expandPart(part: WordPart): string {
    switch (part.type) {
      case "Literal":
      case "SingleQuoted":
      case "AnsiCQuoted":
        return part.value;
      case "DoubleQuoted":
      case "LocaleString":
        return this.#expandParts(part.parts);
      case "Glob":
        return part.kind === "bracket" ? `[${this.#expandParts(part.parts)}]` : part.text;
      case "BraceExpansion":
        return part.parts === undefined ? part.text : `{${this.#expandParts(part.parts)}}`;
      case "SimpleExpansion":
        return this.#valueOf(part.text.slice(1));
      case "ParameterExpansion":
        return this.#expandParameter(part);
      case "CommandExpansion":
      case "ProcessSubstitution":
        return this.#substitute(part);
      default:
        this.visit(part);
        return runtimeMarker;
    }
  }

  #valueOf(name: string): string {
    return this.#listener.variables.get(name) ?? runtimeMarker;
  }

  #expandParameter(part: ParameterExpansionPart): string {
    const { parameter, prefix, index, operation } = part;
    const isWhole = prefix === undefined && (index === undefined || index.text === "0");
    const value = this.#valueOf(parameter);
    if (isWhole && (operation === undefined || operation.operator.endsWith("?"))) return value;
    const hasDefault = operation?.type === "Default" && !operation.operator.endsWith("+");
    if (isWhole && hasDefault) {
      const defaultValue = this.#expand(operation.operand);
      return value === "" || value.includes(runtimeMarker) ? defaultValue : value;
    }
    this.visit(part);
    return runtimeMarker;
  }

  /** Reads the commands of a substitution. Returns its output if that is a path, as of `$(cd x && pwd)`. */
  #substitute({ script, text }: CommandExpansionPart | ProcessSubstitutionPart): string {
    const commands: ShellCommand[] = [];
    const onCommand = (command: ShellCommand) => void commands.push(command);
    const inner = new CommandReader({ ...this.#listener, onCommand }, new Set());
    const source = text.slice(text.startsWith("`") ? 1 : 2, -1);
    for (const one of script && !script.errors ? [script] : parseInPieces(source)) inner.visit(one);
    const path = printedPath(commands);
    // Such a `cd` only makes a path absolute.
    const isMerePath = ({ words }: ShellCommand) =>
      path !== undefined && pathCommands.has(words[0]);
    for (const command of commands) if (!isMerePath(command)) this.#listener.onCommand(command);
    return path ?? runtimeMarker;
  }
}

const pathCommands = new Set<string | undefined>(["cd", "pwd", "realpath", "readlink"]);

/** Returns the path that the commands print, if the last one is `pwd`, `realpath` or `readlink`. */
function printedPath(commands: readonly ShellCommand[]): string | undefined {
  const operandOf = (command: ShellCommand | undefined) =>
    command?.words.slice(1).find((word) => !word.startsWith("-"));
  const last = commands.at(-1);
  const program = last?.words[0];
  if (program === "realpath" || program === "readlink") return operandOf(last);
  if (program !== "pwd") return undefined;
  return operandOf(commands.findLast(({ words }) => words[0] === "cd")) ?? ".";
}

/** Whether the last of the words is a quoted program or pattern of awk, sed or grep, which names no file. */
function isFilterProgram(word: Word | Assignment, words: readonly string[]): boolean {
  if (word.type !== "Word" || !word.parts?.some(({ type }) => type === "SingleQuoted"))
    return false;
  const at = words.findIndex((one) => /(?:^|\/)(?:g?awk|sed|grep)$/.test(one));
  const operands = at < 0 ? [] : words.slice(at + 1).filter((one) => !one.startsWith("-"));
  return operands.length === 1 || /[*?[]/.test(operands.at(-1) ?? "");
}
