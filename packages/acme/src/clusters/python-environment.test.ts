// The printed lines work in a shell with any characters in a path, and contain no secret.
import { execFileSync } from "node:child_process";
import { hostname } from "node:os";
import type { ClusterDirectory, Contact } from "@acme/credentials";
import { afterEach, expect, it, vi } from "vitest";
import { exportLines, pythonEnvironment } from "./python-environment.js";

const link = "DASK_DISTRIBUTED__DASHBOARD__LINK";
afterEach(() => vi.unstubAllEnvs());

function environment(
  folder: string,
  address: string,
  web: Partial<Contact> = { httpPort: null },
): Map<string, string> {
  const file = (name: string) => `${folder}/${name}`;
  const files = { ca: file("ca.pem"), cert: file("cert.pem"), key: file("key.pem") };
  const security = { ca: "CA", cert: "CERT", key: "SECRET" };
  const directory = { name: "x", folder, files, security, token: "to/ken" };
  return pythonEnvironment({
    directory: directory as unknown as ClusterDirectory,
    contact: { address, host: hostname(), httpHost: null, ...web } as Contact,
  });
}

it.each(["/tmp/plain", '/tmp/it\'s $HOME `x` "y"\n\\'])(
  "prints lines that a shell reads correctly: %s",
  (folder) => {
    const variables = environment(folder, "tls://127.0.0.1:8786");
    const script = `${exportLines(variables)}env -0`;
    const found = execFileSync("sh", ["-c", script], { encoding: "utf8" }).split("\0");
    for (const [name, value] of variables) expect(found).toContain(`${name}=${value}`);
    expect(found).toContain(`DASK_DISTRIBUTED__COMM__TLS__CLIENT__KEY=${folder}/key.pem`);
    expect(variables.size).toBe(10);
    expect(script).not.toContain("SECRET");
  },
);

it("turns encryption off for a plaintext cluster", () => {
  expect([...environment("/tmp/x", "tcp://127.0.0.1:1")]).toEqual([
    ["DASK_SCHEDULER_ADDRESS", "tcp://127.0.0.1:1"],
    ["DASK_DISTRIBUTED__COMM__REQUIRE_ENCRYPTION", "False"],
    [link, "{scheme}://{host}:{port}/status"],
  ]);
});

it("makes Dask's clients show a working dashboard link", () => {
  const linkOf = (web: Partial<Contact>) =>
    environment("/tmp/x", "tls://10.0.0.1:1", { httpPort: 8787, ...web }).get(link);
  expect(linkOf({})).toBe("http://127.0.0.1:{port}/status?token=to%2Fken");
  expect(linkOf({ httpHost: "0.0.0.0" })).toBe("http://{host}:{port}/status?token=to%2Fken");
  // From here nobody knows whose page answers at that port.
  expect(linkOf({ host: "elsewhere" })).toBe("{scheme}://{host}:{port}/status");
  vi.stubEnv(link, "http://10.0.0.9:{port}/status?token=ofAnother");
  expect(linkOf({})).toBe("http://127.0.0.1:{port}/status?token=to%2Fken");
  vi.stubEnv(link, "/user/{JUPYTERHUB_USER}/proxy/{port}/status");
  expect(linkOf({})).toBe("/user/{JUPYTERHUB_USER}/proxy/{port}/status?token=to%2Fken");
  vi.stubEnv(link, "/user/{JUPYTERHUB_USER}/proxy/{port}/status?token=old");
  expect(linkOf({})).toBe("/user/{JUPYTERHUB_USER}/proxy/{port}/status?token=to%2Fken");
});
