// The soaks by name. Each is in the file of that name, where `pnpm test:all` looks for its code.
// They load on demand, since their harness makes a process exit at once on a signal.
import type { Soak } from "./findings.js";

export const soaks: ReadonlyMap<string, () => Promise<Soak>> = new Map(
  Object.entries({
    memory: async () => (await import("./memory.js")).memory,
    flood: async () => (await import("./flood.js")).flood,
    kill: async () => (await import("./kill.js")).kill,
    simulator: async () => (await import("./simulator.js")).simulator,
    mixed: async () => (await import("./mixed.js")).mixed,
    fuzz: async () => (await import("./fuzz.js")).fuzz,
    scale: async () => (await import("./scale.js")).scale,
    slurm: async () => (await import("./slurm/slurm.js")).slurm,
    golden: async () => (await import("./golden.js")).golden,
    languages: async () => (await import("./languages.js")).languages,
    queues: async () => (await import("./queues.js")).queues,
    chaos: async () => (await import("./chaos.js")).chaos,
    million: async () => (await import("./million.js")).million,
    python: async () => (await import("./python.js")).python,
    crossing: async () => (await import("./crossing.js")).crossing,
    conformance: async () => (await import("./conformance.js")).conformance,
    service: async () => (await import("./service.js")).service,
  }),
);
