// Tests which errors of a coordinator end a detached run.
import { ConnectError, ConnectionClosedError, RpcTimeoutError, TlsError } from "@acme/comm";
import { expect, it } from "vitest";
import { isPermanent } from "./handover.js";

const address = "tcp://node1:8786";

it.each([
  new ConnectError(address, "timed out"),
  new ConnectionClosedError(address, "reset"),
  new RpcTimeoutError(address, "identity", 5_000),
  Object.assign(new Error("stale file handle"), { code: "ESTALE" }),
])("leaves the run to the next coordinator after $code", (error) => {
  expect(isPermanent(error)).toBe(false);
});

it("ends the run after an error that every coordinator would meet", () => {
  expect(isPermanent(new TlsError(address, "certificate has expired"))).toBe(true);
});
