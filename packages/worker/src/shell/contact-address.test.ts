// The address that a worker advertises.
import { expect, it } from "vitest";
import { contactAddress } from "./identity.js";

it("defaults to the listen address, which also fills in missing parts", () => {
  const listening = "tcp://0.0.0.0:4000";
  expect(contactAddress(undefined, listening)).toBe(listening);
  expect(contactAddress("tcp://10.0.0.1:9", listening)).toBe("tcp://10.0.0.1:9");
  expect(contactAddress("10.0.0.1", listening)).toBe("tcp://10.0.0.1:4000");
  expect(contactAddress("tls://[2001:db8::1]:0", listening)).toBe("tls://[2001:db8::1]:4000");
});
