// A team's gather on two ranks of OpenMPI: microseconds of one call in the best and in the median
// batch. The Python program of the same name does the same with mpi4py.
import { Client, getTaskContext, MPICluster } from "@acme/acme";
import { parametersOf, report } from "./serve.js";

type Figures = Record<string, number>;

function gatherOnTeam(batches: number, calls: Record<string, number>): Figures {
  const { comm } = getTaskContext();
  const figures: Figures = {};
  for (const [size, count] of Object.entries(calls)) {
    const mine = new Float64Array(Number(size) / 8).fill(comm.rank);
    const times: number[] = [];
    let parts: Float64Array[] | undefined;
    for (let batch = 0; batch < batches; batch++) {
      comm.barrier();
      const startMs = performance.now();
      for (let call = 0; call < count; call++) parts = comm.gather(mine);
      times.push(((performance.now() - startMs) / count) * 1e3);
    }
    if (comm.rank === 0 && parts?.[1]?.at(-1) !== 1) throw new Error("a wrong value");
    times.sort((a, b) => a - b);
    figures[`${size} bytes, best (µs)`] = times[0] as number;
    figures[`${size} bytes, median (µs)`] = times[batches / 2] as number;
  }
  return figures;
}

const { batches, calls } = parametersOf<{ batches: number; calls: Record<string, number> }>();
const cluster = await MPICluster.start({ ranks: 2, launcher: "mpirun.openmpi" });
const client = await Client.connect(cluster, { closesCluster: true });
report(await client.submit(gatherOnTeam, [batches, calls], { ranks: 2 }).result());
await client.close();
