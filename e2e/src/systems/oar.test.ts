// Clusters of jobs on a real OAR: server, database, and two nodes with four cores each, which it reaches by
// a sshd of its own.
import { execa } from "execa";
import { beforeAll, expect, it } from "vitest";
import { oar } from "../batch-systems/systems.js";
import { becomeUser } from "./user.js";
import { areOver, itHasUsualLife, jobsAround } from "./usual-cases.js";

const setup = `
set -e
# Control groups are this machine's, and temporary files may be the repository.
sed -i -e 's/^\\(DB_BASE_PASSWD[_RO]*\\)=.*/\\1="oar"/' -e '/^JOB_RESOURCE_MANAGER_PROPERTY/d' /etc/oar/oar.conf
echo "127.0.0.1 node1 node2" >>/etc/hosts
pg_ctlcluster "$(pg_lsclusters --no-header | cut -d' ' -f1)" main start
oar-database --create --db-is-local
mkdir -p /run/sshd
/usr/sbin/sshd -f /etc/oar/sshd_config
oar-server
oarproperty -a core
for core in 1 2 3 4; do oarnodesetting -a -h node1 -p core=$core; done
for core in 5 6 7 8; do oarnodesetting -a -h node2 -p core=$core; done
`;
const user = "ada";
const queue = oar(`/home/${user}/.acme`);

beforeAll(async () => {
  await execa("bash", ["-c", setup]);
  await becomeUser(user, queue.home);
});

itHasUsualLife(queue, {
  className: "OARCluster",
  // Each element of an array is a job of its own.
  arrays: 4,
  impossible: "There are not enough resources for your request",
});

it("replaces preempted best-effort jobs", { timeout: 240_000 }, async () => {
  const jobExtraDirectives = ["-t besteffort"];
  const { after } = await jobsAround(queue, { jobExtraDirectives }, async (names, cluster) => {
    await execa("oarsub", ["-l", "/nodes=2/core=4,walltime=0:5:0", "sleep 1"]);
    await areOver(cluster, names);
    const outcomes = new Set(cluster.jobs().map(({ outcome }) => outcome));
    expect(outcomes).toContain("preempted");
  });
  expect(after).toHaveLength(2);
});
