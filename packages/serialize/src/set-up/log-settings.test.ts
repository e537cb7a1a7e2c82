// The names that concern only logging are caught, and their near misses are not.

import { expect, test } from "vitest";
import { isLoggerMember, isLogSetting } from "./log-settings.js";

test("settings of logging", () => {
  const caught = ["logLevel", "setLogLevel", "LOG_LEVEL", "verbose", "setVerbosity"];
  const misses = ["catalogLevel", "analogLevel", "verboseUnits"];
  expect([...caught, ...misses].filter(isLogSetting)).toEqual(caught);
});

test("members of loggers", () => {
  const caught = ["level", "setLevel", "silent", "transports", "add", "configure", "debug", "warn"];
  const misses = ["levelOfDetail", "setScale", "formatDigits", "addUnit", "logBase", "errorRate"];
  expect([...caught, ...misses].filter(isLoggerMember)).toEqual(caught);
});
