// Links and commands as people paste them, and that a token is for the scheduler's own port alone.
import { hostname, userInfo } from "node:os";
import { expect, it } from "vitest";
import type { Contact } from "./contact-file.js";
import { dashboardLink, getDashboard, getTunnelHint, httpHostFrom } from "./dashboard-link.js";

const away = "another-machine";
const contact: Contact = {
  ...{ id: "S", address: "tls://10.0.0.5:1", addresses: [], pid: 1, host: away, folder: null },
  ...{ jobId: null, restarts: 0, httpPort: 8787, httpHost: null },
};

it.each([
  // Written before there was such a field, or by a tunnel.
  [null, "127.0.0.1", null],
  ["127.0.0.1", "127.0.0.1", null],
  ["::1", "::1", null],
  ["0.0.0.0", "127.0.0.1", "10.0.0.5"],
  ["::", "127.0.0.1", "10.0.0.5"],
  ["10.0.0.6", "10.0.0.6", "10.0.0.6"],
])("HTTP on %s is found at %s on its machine, at %s from others", (httpHost, there, elsewhere) => {
  expect(httpHostFrom(away, { ...contact, httpHost })).toBe(there);
  expect(httpHostFrom("here", { ...contact, httpHost })).toBe(elsewhere);
});

it.each([
  ["127.0.0.1", "http://127.0.0.1:8787/status?token=a%2Bb"],
  ["::", "http://127.0.0.1:8787/status?token=a%2Bb"],
  ["::1", "http://[::1]:8787/status?token=a%2Bb"],
  [null, "http://127.0.0.1:8787/status?token=a%2Bb"],
])("links to a server on %s", (host, link) => {
  expect(dashboardLink({ host, port: 8787 }, "a+b")).toBe(link);
});

const { username } = userInfo();
const tunnel = (target: string) => `-L 8787:127.0.0.1:8787 ${username}@${target}`;

it("explains tunnelling to remote users only", () => {
  const here = getDashboard({ ...contact, host: hostname() }, "t");
  const far = getDashboard(contact, "t");
  expect(here).toEqual({ link: "http://127.0.0.1:8787/status?token=t", machine: hostname() });
  expect(far).toEqual({ link: "http://127.0.0.1:8787/status?token=t", machine: away });
  const ssh = { SSH_CONNECTION: "10.0.0.1 50000 10.0.0.2 22" };
  expect(getTunnelHint(here!, {})).toBeNull();
  expect(getTunnelHint(here!, ssh)).toContain(`run there: ssh ${tunnel(hostname())}`);
  expect(getTunnelHint(far!, {})).toBe(`to open it here: ssh ${tunnel(away)}`);
  expect(getTunnelHint(far!, ssh)).toContain(`ssh -J ${username}@${hostname()} ${tunnel(away)}`);
});

it("returns no link without an HTTP server", () => {
  expect(getDashboard({ ...contact, httpPort: null }, "t")).toBeNull();
});
