// Which workers are checked for access to a run folder. The check itself is tested on clusters.

import type { Client } from "@acme/futures";
import { expect, test } from "vitest";
import { checkFolderAccess } from "../session/folder-views.js";

test("does not wait for Python workers, which cannot answer the check", async () => {
  const asked: unknown[] = [];
  const workers = {
    "tcp://a:1": { host: "a", lang: "js" },
    "tcp://a:2": { host: "a" },
    "tcp://b:1": { host: "b", lang: "py" },
  };
  const client = {
    session: {},
    schedulerInfo: async () => ({ workers }),
    submit: (_fn: unknown, _args: unknown, options: { readonly workers: readonly string[] }) => {
      asked.push(...options.workers);
      return { result: async () => ({ host: "a" }), release: () => {}, whenQueued: async () => {} };
    },
  };
  const sign = { run: "/run.json", runId: "1", payload: "/payload" };
  const { checked } = await checkFolderAccess(client as unknown as Client, sign);
  await checked;
  expect(asked).toEqual(["tcp://a:1"]);
});
