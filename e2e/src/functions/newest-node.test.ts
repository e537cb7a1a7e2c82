// A cluster on the newest node, which comes from the package registry: sockets are used in ways that
// node changes.
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, test } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { needNode } from "./other-node.js";

test("transfers large values in a cluster on Node 26", { timeout: 240_000 }, async (context) => {
  using folder = new TestFolder();
  const node = await needNode(context, folder.file("26"), 26);
  const program = fileURLToPath(new URL("fixtures/large-values.mjs", import.meta.url));
  const { stdout } = await execa(node, [program], { timeout: 60_000 });
  expect(JSON.parse(stdout)).toEqual(Array(4).fill(5_000_000));
});
