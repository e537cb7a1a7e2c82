// The environment of a worker process, in which the user's settings take precedence.
import { expect, it } from "vitest";
import { childEnvironment } from "./child.js";

it("returns freed memory and uses one thread per task, as dask's workers do", () => {
  expect(childEnvironment({ PATH: "/bin" })).toEqual({
    PATH: "/bin",
    MALLOC_TRIM_THRESHOLD_: "65536",
    GLIBC_TUNABLES: "glibc.malloc.hugetlb=1",
    ACME_MALLOC_DEFAULT: "both",
    OMP_NUM_THREADS: "1",
    MKL_NUM_THREADS: "1",
    OPENBLAS_NUM_THREADS: "1",
  });
});

it("keeps the user's settings", () => {
  expect(childEnvironment({ OMP_NUM_THREADS: "4" })).toMatchObject({ OMP_NUM_THREADS: "4" });
  const tunables = { GLIBC_TUNABLES: "glibc.malloc.hugetlb=0" };
  expect(childEnvironment(tunables)).toMatchObject(tunables);
  expect(childEnvironment({ MALLOC_TRIM_THRESHOLD_: "1" })).not.toHaveProperty("GLIBC_TUNABLES");
});
