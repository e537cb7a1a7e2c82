// The plain wheel, which pip builds from the repository's URL, and so from its last commit.
// from-git.test.ts and wheel-commands.test.ts have the details.
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { repositoryRoot } from "../code-rules/repository.js";
import { Installation, installingMs } from "./installed.js";

const program = `
import json, time, psutil
from acme_dask import LocalCluster
from distributed import Client

if __name__ == "__main__":
    client = Client(LocalCluster(n_workers=1, dashboard_address=":0"))
    result = client.submit(sum, [1, 2]).result()
    children = {child.pid: " ".join(child.cmdline()) for child in psutil.Process().children(True)}
    print(json.dumps([result, client.scheduler.address, children]), flush=True)
    time.sleep(300)
`;

/** Those that have ended may wait long for somebody to collect their exit code. */
async function stillRunning(pids: readonly string[]): Promise<string[]> {
  const { stdout } = await execa("ps", ["-o", "stat=,args=", "-p", pids.join()], { reject: false });
  return stdout.split("\n").filter((line) => /^\s*[^Z\s]/.test(line));
}

it("the wheel's command and LocalCluster compute, and a killed program leaves nothing", {
  timeout: installingMs,
}, async (context) => {
  using folder = new TestFolder();
  const installation = new Installation(folder.path);
  await installation.create(context);
  const url = `git+${pathToFileURL(repositoryRoot)}`;
  await installation.pip("wheel", "--no-deps", "--wheel-dir", "wheels", url);
  const [wheel] = readdirSync(folder.file("wheels"));
  expect(wheel).toMatch(/-py3-none-any\.whl$/);
  await installation.pip("install", `wheels/${wheel}`);

  await expect(installation.run(program, ["env", "PATH="])).rejects.toThrow(
    "needs Node 20.19 or newer, but there is no `node` on the PATH",
  );

  writeFileSync(folder.file("f.py"), "import sys\ndef f(x): raise ValueError(sys.executable)");
  const acme = installation.command("acme");
  const map = ["map", "f.py#f", "--input", "0:1", "-o", "out", "--local"];
  const failed = await execa(acme, map, { cwd: folder.path, env: installation.env, reject: false });
  expect(failed.exitCode).toBe(1);
  expect(failed.stderr).toContain(`ValueError: ${installation.python}`);
  expect(failed.stderr).toContain(`to resume: ${acme} resume out`);

  const running = installation.run(program);
  context.onTestFinished(() => void running.kill("SIGKILL"));
  const [line] = await Promise.race([once(running.stdout, "data"), running.then(() => [])]);
  const [result, address, children] = JSON.parse(String(line));
  expect([result, address]).toEqual([3, expect.stringMatching(/^tls:\/\/127\.0\.0\.1:/)]);
  expect(Object.values(children).join("\n")).toContain("site-packages/acme_js/node_modules/");
  expect(readdirSync(folder.file("home/clusters"))).toHaveLength(1);
  running.kill("SIGKILL");
  await expect.poll(() => stillRunning(Object.keys(children)), { timeout: 60_000 }).toEqual([]);
  expect(readdirSync(folder.file("home/clusters"))).toEqual([]);
});
