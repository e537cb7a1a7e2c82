// The drivers of all supported batch systems, by name.

import { spark } from "../spark/spark-driver.js";
import type { BatchDriver, BatchSystem } from "./driver.js";
import { htcondor } from "./htcondor.js";
import { local } from "./local.js";
import { lsf } from "./lsf.js";
import { moab } from "./moab.js";
import { oar } from "./oar.js";
import { pbs } from "./pbs.js";
import { sge } from "./sge.js";
import { slurm } from "./slurm/slurm.js";

export const drivers: Readonly<Record<BatchSystem, BatchDriver>> = {
  slurm,
  pbs,
  sge,
  lsf,
  moab,
  htcondor,
  oar,
  spark,
  local,
};
