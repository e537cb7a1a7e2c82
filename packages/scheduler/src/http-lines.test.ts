// The startup lines contain what a user has to type into a browser and a terminal.

import { hostname, userInfo } from "node:os";
import { commandText } from "@acme/runtime";
import { expect, it } from "vitest";
import { dashboardLines } from "./cli-flags.js";

const login = `${userInfo().username}@${hostname()}`;

it("prints the dashboard link, how to get the token, and how to tunnel", () => {
  expect(dashboardLines({ host: "127.0.0.1", port: 8787 }, "analysis")).toEqual([
    "Status page at: http://127.0.0.1:8787/status " +
      `(${commandText("acme")} status analysis prints the link with the token)`,
    `To see it from another machine: ssh -L 8787:127.0.0.1:8787 ${login}`,
  ]);
});

it("names an address that can be opened", () => {
  const [page, tunnel] = dashboardLines({ host: "0.0.0.0", port: 1 }, "a");
  expect(page).toMatch(/^Status page at: http:\/\/127\.0\.0\.1:1\/status \(/);
  expect(tunnel).toContain("ssh -L 1:127.0.0.1:1 ");
  expect(dashboardLines({ host: "::1", port: 1 }, "a")[1]).toContain("ssh -L 1:[::1]:1 ");
});
