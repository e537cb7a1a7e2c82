// Inference programs under the launchers of other versions of MPI: the contract of backends with few ranks
// and many, and teams of ranks.
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { contract, program } from "../backend/fixtures/contract.js";
import { type MpiKind, MpiSite } from "../backend/fixtures/launchers.js";

const teams = fileURLToPath(new URL("../backend/fixtures/teams.mjs", import.meta.url));

describe.each<MpiKind>(["openmpi", "mpich"])("%s", (kind) => {
  it.for([2, 5])("the backend contract holds with %i ranks", async (ranks, context) => {
    using site = new MpiSite(kind, context);
    const { stdout } = await site.run(kind, ranks, [program]);
    expect(JSON.parse(stdout)).toEqual({ ...contract, size: ranks - 1 });
  });

  it("forms teams of two among seven ranks", async (context) => {
    using site = new MpiSite(kind, context);
    const { stdout } = await site.run(kind, 7, [teams]);
    const { size, found } = JSON.parse(stdout);
    expect([size, found.map(([sum]: number[]) => sum)]).toEqual([3, [21, 41, 61, 81, 101]]);
  });

  it.for([
    [1, program, /1 process was started: .* start 2/],
    [4, teams, /4 processes were started: .* start 3 or 5/],
  ] as const)("refuses %i ranks", async ([ranks, file, message], context) => {
    using site = new MpiSite(kind, context);
    const { exitCode, stderr } = await site.run(kind, ranks, [file], { reject: false });
    expect(stderr).toMatch(message);
    expect(exitCode).not.toBe(0);
  });
});
