// The statements of a JavaScript program that seem to set up a library, but concern only what it logs.
import { matcherOf, oneOf } from "@acme/runtime/text";

/** A map is never refused because one of these cannot be repeated, and their values do not count. */
const logSettings = {
  /** They choose how much a library prints. `catalogLevel` and `verboseUnits` may decide a value. */
  levels: oneOf(
    "(?:set)?[lL]og(?:ging)?_?[lL]evel LOG_?LEVEL (?:set)?[vV]erbos(?:e|ity) VERBOS(?:E|ITY)",
  ),
};

/** On an object with the methods `info`, `warn` and `error`, these members are not set-up. Its others may be. */
const loggerMembers = {
  /** They choose which lines are written. */
  levels: oneOf("levels? silent enabled set(?:Default)?Level (?:en|dis)ableAll"),
  /** They choose where the lines go, and what they look like. */
  outputs: oneOf("transports format defaultMeta add addContext configure (?:set|add)Reporters?"),
  /** A program replaces these to silence or redirect them. */
  methods: oneOf("trace debug log info warn error fatal"),
};

export const isLogSetting = matcherOf(logSettings);
export const isLoggerMember = matcherOf(loggerMembers);
