// `validate` asserts the invariants of the worker core's state, to catch a bookkeeping bug at the step that
// causes it. It checks each task first, and then the heaps, slots, peers and stored values, following every
// cross-reference in both directions. It runs after each step in tests, and in production on request.
// Corresponds to validate_state in Dask's worker state machine.
import { assert } from "@acme/protocol";
import type { WorkerState } from "./state.js";
import {
  comparePriority,
  type Execution,
  type Task,
  type TaskHeap,
  type TaskState,
} from "./task.js";

const computeStates: ReadonlySet<TaskState> = new Set([
  "waiting",
  "ready",
  "constrained",
  "executing",
  "long-running",
]);

/**
 * Checks the state between two steps.
 *
 * @throws ProgramError naming the first violated invariant
 */
export function validate(state: WorkerState): void {
  const templateTasks = new Map<string, number>();
  for (const task of state.tasks.values()) {
    assert(state.tasks.get(task.key) === task, "a task is found under its key");
    validateState(state, task);
    validateLinks(task);
    validateExecution(state, task);
    const id = task.computation?.template?.id;
    if (id !== undefined) templateTasks.set(id, (templateTasks.get(id) ?? 0) + 1);
  }
  for (const template of state.templates.values()) {
    assert(template.tasks === (templateTasks.get(template.id) ?? 0), "template uses are counted");
    assert(!template.forgotten || template.tasks > 0, "an unused forgotten template is gone");
  }
  validateHeaps(state);
  validateSlots(state);
  validatePeers(state);
  validateValues(state);
}

function validateState(state: WorkerState, task: Task): void {
  const label = `${task.key} (${task.state})`;
  const transient: TaskState[] = ["released", "rescheduled", "forgotten"];
  assert(!transient.includes(task.state), `no task rests in this state: ${label}`);
  const wantsComputation = computeStates.has(task.state) || task.next === "waiting";
  const mayKeepComputation = task.state === "cancelled" || task.next === "fetch";
  assert(!wantsComputation || task.computation !== null, `it knows how to be computed: ${label}`);
  assert(
    wantsComputation || mayKeepComputation || task.computation === null,
    `it forgot how: ${label}`,
  );
  const isCancelledOrResumed = task.state === "cancelled" || task.state === "resumed";
  assert(
    isCancelledOrResumed === (task.previous !== null),
    `cancelled and resumed remember what runs: ${label}`,
  );
  assert((task.state === "resumed") === (task.next !== null), `resumed knows what next: ${label}`);
  const isRunning = task.state === "executing" || task.state === "long-running";
  const needsExecution = isRunning || (task.previous !== null && task.previous !== "flight");
  assert(needsExecution === (task.execution !== null), `what runs has an execution: ${label}`);
  const unstarted = (wantsComputation && !isRunning) || task.next === "waiting";
  assert(!unstarted || state.link !== null, `without a scheduler nothing is to start: ${label}`);
  const isInFlight = task.state === "flight" || task.previous === "flight";
  assert(isInFlight === (task.fetch !== null), `what flies has a fetch: ${label}`);
  assert(
    (task.state === "memory") === (task.location !== null),
    `only memory has values: ${label}`,
  );
  assert(state.missing.has(task) === (task.state === "missing"), `missing is listed: ${label}`);
  assert(state.erred.has(task) === (task.state === "error"), `errors are listed: ${label}`);
  const wanted = task.replica || task.dependents !== null || task.gathers !== null;
  const isBeingFetched =
    task.state === "fetch" || task.state === "flight" || task.state === "missing";
  assert(!isBeingFetched || wanted, `what is looked for is wanted: ${label}`);
  assert(task.state !== "missing" || task.whoHas === null, `missing has no holder: ${label}`);
  assert(task.state !== "fetch" || task.whoHas !== null, `fetch has a holder: ${label}`);
}

function validateLinks(task: Task): void {
  for (const input of task.dependencies) {
    assert(input.dependents?.has(task), `${input.key} knows that ${task.key} needs it`);
  }
  assert(task.dependents === null || task.dependents.size > 0, "no empty set of dependents");
  for (const dependent of task.dependents ?? []) {
    assert(dependent.dependencies.includes(task), `${dependent.key} knows its input ${task.key}`);
  }
  const notInMemory = task.dependencies.filter((input) => input.state !== "memory").length;
  if (task.state === "waiting") {
    assert(
      task.waitingOn === notInMemory && notInMemory > 0,
      `${task.key} counts what it waits for`,
    );
  } else {
    assert(task.waitingOn === 0, `${task.key} waits for nothing`);
  }
  if (task.state === "ready" || task.state === "constrained") {
    assert(notInMemory === 0, `the inputs of ${task.key} are in memory`);
  }
}

function validateExecution(state: WorkerState, task: Task): void {
  const { execution } = task;
  if (execution !== null) {
    assert(
      state.executions.get(execution.executionId) === execution && execution.task === task,
      "executions are found",
    );
    const isCancelledOrResumed = task.state === "cancelled" || task.state === "resumed";
    assert(
      !execution.aborted || isCancelledOrResumed,
      `an aborted run of ${task.key} is not wanted`,
    );
  }
  if (task.fetch !== null) {
    assert(state.fetches.get(task.fetch.fetchId) === task.fetch, "fetches are found");
    assert(task.fetch.tasks.includes(task), "a fetch lists what it brings");
  }
  for (const gather of task.gathers ?? []) {
    assert(gather.awaited.has(task), "a parked request awaits what is looked for");
    assert(state.gathers.get(gather.requestId) === gather, "parked requests are found");
  }
}

function validateHeaps(state: WorkerState): void {
  validateHeap(state.ready, "ready");
  for (const [constraint, heap] of state.constrained) {
    assert(heap.size > 0, "no empty heap");
    validateHeap(heap, "constrained");
    for (const task of heap.values()) {
      assert(task.computation?.constraint === constraint, "heaps hold equal constraints");
    }
  }
  for (const task of state.tasks.values()) {
    const runnable = task.state === "ready" || task.state === "constrained";
    const listed = task.heapIndex >= 0 !== state.loading.has(task);
    assert(runnable ? listed : task.heapIndex < 0, `${task.key} is in one heap or loading`);
    assert(runnable || !state.loading.has(task), `${task.key} does not load any more`);
  }
}

function validateHeap(heap: TaskHeap, state: TaskState): void {
  const items = [...heap.values()];
  items.forEach((task, index) => {
    assert(task.state === state && task.heapIndex === index, "a task knows its place");
    const parent = items[(index - 1) >> 1];
    assert(index === 0 || comparePriority(parent!, task) < 0, "the heap is in order");
  });
}

function validateSlots(state: WorkerState): void {
  const usedResources = new Map<string, number>();
  for (const execution of state.executions.values()) {
    assert(execution.task.execution === execution, "a task knows its execution");
    const slot = state.slots[execution.slot]!;
    assert(
      slot.executions.includes(execution) !== execution.seceded,
      "a slot lists its executions",
    );
    for (const other of execution.extraSlots) {
      const isReserved = state.slots[other]?.reservedBy === execution;
      assert(
        isReserved !== execution.seceded,
        "a wide execution has all its slots until it secedes",
      );
    }
    addResources(usedResources, execution);
  }
  for (const slot of state.slots) {
    for (const execution of slot.executions) {
      assert(
        state.executions.get(execution.executionId) === execution,
        "slots list live executions",
      );
      assert(
        execution.expectedMs !== null || slot.executions.length === 1,
        "unknown runs stand alone",
      );
    }
    assert(slot.executions.length <= state.limits.prefetchCount, "hand-over is bounded");
    const sum = slot.executions.reduce(
      (total, execution) => total + (execution.expectedMs ?? 0),
      0,
    );
    assert(Math.abs(slot.plannedMs - sum) < 1e-6, "planned work is summed");
  }
  for (const [name, total] of state.options.resources) {
    const remaining = state.available.get(name) ?? 0;
    assert(remaining >= -1e-9, `no more of ${name} is used than there is`);
    assert(
      Math.abs(remaining + (usedResources.get(name) ?? 0) - total) < 1e-6,
      `${name} is accounted for`,
    );
  }
}

function addResources(usedResources: Map<string, number>, execution: Execution): void {
  for (const [name, amount] of execution.computation.resources ?? []) {
    usedResources.set(name, (usedResources.get(name) ?? 0) + amount);
  }
}

function validatePeers(state: WorkerState): void {
  let incoming = 0;
  for (const fetch of state.fetches.values()) {
    incoming += fetch.nbytes;
    const peer = state.peers.get(fetch.peer);
    assert(peer?.fetchId === fetch.fetchId, "a peer knows the fetch under way");
  }
  assert(state.incomingBytes === incoming, "incoming bytes are summed");
  assert(state.fetches.size <= state.limits.incomingConnections, "incoming is bounded");
  for (const task of state.unqueried) assert(state.missing.has(task), "unasked is missing");
  for (const peer of state.backingOff) {
    assert(state.peers.get(peer.address) === peer, "resting peers are known");
  }
  for (const peer of state.peers.values()) {
    const needed = peer.tasks.size > 0 || peer.fetchId !== null || state.backingOff.has(peer);
    assert(needed, "peers are remembered while they matter");
    assert(state.peers.get(peer.address) === peer, "a peer is found under its address");
    assert(state.fetchable.has(peer) === peer.tasks.size > 0, "peers with work are listed");
    for (const task of peer.tasks) {
      assert(task.state === "fetch", `only fetch is listed at peers: ${task.key}`);
      assert(task.whoHas?.has(peer.address), "a peer lists what it has");
    }
  }
  for (const task of state.tasks.values()) {
    if (task.state !== "fetch") continue;
    for (const address of task.whoHas ?? []) {
      assert(state.peers.get(address)?.tasks.has(task), `${task.key} is listed at its holders`);
    }
  }
}

/** @throws ProgramError naming the first violated invariant */
function validateValues(state: WorkerState): void {
  const pins = new Map<Task, number>();
  const addPin = (task: Task): void => {
    pins.set(task, (pins.get(task) ?? 0) + 1);
  };
  for (const task of state.tasks.values()) {
    if (task.pinsInputs) task.dependencies.forEach(addPin);
    const mayPin = task.execution !== null || state.loading.has(task) || task.heapIndex >= 0;
    assert(!task.pinsInputs || mayPin, `${task.key} pins only while it runs or is about to`);
    if (state.loading.has(task)) validateLoading(task);
  }
  for (const serving of state.servings.values()) serving.tasks.forEach(addPin);
  for (const task of state.tasks.values()) {
    assert(task.pins === (pins.get(task) ?? 0), `the pins of ${task.key} are counted`);
    const idle = task.pins === 0 && task.location === "memory";
    assert(state.idle.has(task) === idle, `${task.key} is idle when nobody needs it`);
    const inFile = idle && task.inFile;
    assert(state.idleInFile.has(task) === inFile, `${task.key} is known to need no writing`);
    const notInMemory = task.location === "disk" || task.location === "loading";
    assert(!notInMemory || task.inFile, `${task.key} is away only into a file`);
    assert(!task.inFile || task.location !== "spilling", `${task.key} is written once`);
    const isInTransit = task.location === "loading" || task.location === "spilling";
    assert(
      task.waiters === null || task.waiters.size === 0 || isInTransit,
      "only coming is awaited",
    );
  }
  for (const task of state.unreported)
    assert(task.location !== null, `${task.key} is here, unheard of`);
  assert(state.link === null || state.unreported.size === 0, "what came unheard was announced");
  validateSums(state);
  validateServings(state);
}

function validateLoading(task: Task): void {
  let awaitedCount = 0;
  for (const input of task.dependencies) if (input.waiters?.has(task)) awaitedCount += 1;
  assert(task.loading === awaitedCount && awaitedCount > 0, `${task.key} counts what it loads`);
}

function validateSums(state: WorkerState): void {
  const storedTasks = [...state.tasks.values()].filter(({ location }) => location !== null);
  const notInMemory = storedTasks.filter(({ location }) => location === "disk");
  const spilling = storedTasks.filter(({ location }) => location === "spilling");
  const sumBytes = (tasks: readonly Task[]) => tasks.reduce((sum, { nbytes }) => sum + nbytes, 0);
  const disk = storedTasks.reduce(
    (sum, { inFile, diskBytes }) => sum + (inFile ? diskBytes : 0),
    0,
  );
  assert(
    state.memoryBytes === sumBytes(storedTasks) - sumBytes(notInMemory),
    "bytes in memory are summed",
  );
  assert(state.diskBytes === disk, "bytes on disk are summed");
  assert(state.spilledBytes === sumBytes(notInMemory), "bytes away from memory are summed");
  assert(state.spilling === spilling.length, "spills are counted");
  assert(state.spillingBytes === sumBytes(spilling), "bytes being spilled are summed");
  assert(state.spilling <= state.limits.spillsAtOnce, "spills are bounded");
}

function validateServings(state: WorkerState): void {
  let outgoing = 0;
  for (const { nbytes } of state.servings.values()) outgoing += nbytes;
  assert(state.outgoingBytes === outgoing, "bytes being served are summed");
  for (const serving of state.servings.values()) {
    let loadingCount = 0;
    for (const task of serving.tasks) if (task.waiters?.has(serving)) loadingCount += 1;
    assert(serving.waiting === loadingCount, "a request counts what it waits for");
  }
  for (const gather of state.gathers.values()) {
    assert(gather.awaited.size > 0, "an answered request is not parked");
    for (const task of gather.awaited) {
      assert(task.gathers?.has(gather), `${task.key} knows who asked for it`);
    }
  }
}
