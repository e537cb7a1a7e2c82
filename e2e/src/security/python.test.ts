// The newest release of Dask connects with the cluster's credential files, as its settings name
// them, and is refused without them.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { pythonFor } from "../python/site.js";
import { expectFasterInSoak } from "../soak-mode.js";
import { ClusterSite } from "./cluster-site.js";

const program = `
import asyncio, dask, json, ssl, time
from distributed import Security
from distributed.comm import connect

async def main():
    address = dask.config.get("scheduler-address")
    arguments = Security().get_connection_args("client")
    arguments["ssl_context"].verify_flags |= ssl.VERIFY_X509_STRICT
    comm = await connect(address, timeout=20, **arguments)
    await comm.write({"op": "identity", "reply": True})
    identity = await comm.read()
    await comm.close()
    started = time.monotonic()
    try:
        await connect(address.replace("tls", "tcp"), timeout=20)
        refusal = "none"
    except OSError as error:
        refusal = str(error)
    print(json.dumps([identity["type"], identity["address"], refusal, time.monotonic() - started]))

asyncio.run(main())
`;

it("accepts Dask over TLS, and refuses it in plaintext", async (context) => {
  const python = pythonFor(context);
  using folder = new TestFolder();
  await using site = await ClusterSite.start("bilingual", "--port", "0");
  const { files, contact } = site.directory;
  const { address } = contact()!;
  const file = join(folder.path, "client.py");
  writeFileSync(file, program);
  const { stdout } = await execa(python, [file], {
    env: {
      DASK_SCHEDULER_ADDRESS: address,
      DASK_DISTRIBUTED__COMM__TLS__CA_FILE: files.ca,
      DASK_DISTRIBUTED__COMM__TLS__CLIENT__CERT: files.cert,
      DASK_DISTRIBUTED__COMM__TLS__CLIENT__KEY: files.key,
    },
  });
  const [type, itsAddress, refusal, seconds] = JSON.parse(stdout) as [
    string,
    string,
    string,
    number,
  ];
  expect([type, itsAddress]).toEqual(["Scheduler", address]);
  expect(refusal).not.toBe("none");
  expectFasterInSoak(seconds * 1_000, 1_000);
  expect(site.output).toMatch(/it speaks no TLS; it must connect with tls:\/\//);
});
