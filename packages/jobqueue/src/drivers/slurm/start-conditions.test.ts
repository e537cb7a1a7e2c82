// Which directives are left for the jobs that follow once the first one has started.
import { expect, it } from "vitest";
import type { BatchSystem } from "../driver.js";
import { withoutStartConditions } from "./start-conditions.js";

it.each<[BatchSystem, string, string[]]>([
  ["slurm", "--begin=18:00", []],
  ["slurm", "#SBATCH --begin now+1hour", []],
  ["slurm", "-b18:00 --qos=night", ["--qos=night"]],
  ["slurm", "--dependency=afterok:7:8,afterany:9", []],
  ["slurm", "-C a-b --depend 'afterok:7?afterok:8'", ["-C a-b"]],
  ["slurm", "-d afterok:7,singleton", ["--dependency=singleton"]],
  ["pbs", "-a 1800", []],
  ["pbs", "-W depend=afterok:7.head,afterany:8.head", []],
  ["pbs", "-W umask=022,depend=afterok:7,group_list=lab", ["-W umask=022,group_list=lab"]],
  ["moab", "-l depend=afterok:7", []],
  ["sge", "-hold_jid 7,8 -a 01021800 -ac a=b", ["-ac a=b"]],
  ["lsf", '-w "done(7) && ended(8)" -b 18:00 -W 60', ["-W 60"]],
  ["oar", "--anterior=7", []],
  ["htcondor", "deferral_time = 1800000000", []],
])("on %s, %s leaves %j", (system, directive, rest) => {
  expect(withoutStartConditions(system, [directive])).toEqual(rest);
});

it.each<[BatchSystem, string]>([
  ["slurm", "--deadline=2030-01-01 --distribution=block --bb=x"],
  ["slurm", "--dependency=singleton"],
  ["pbs", "-A lab -l select=1:ncpus=2,place=free -W umask=022"],
  ["lsf", "-wa URG -wt 2 -B"],
])("on %s, %s stays as it is", (system, directive) => {
  expect(withoutStartConditions(system, [directive])).toEqual([directive]);
});
