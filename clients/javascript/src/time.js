// Timers that take any span, and signals that follow each other.

const LONGEST_TIMER = 2 ** 31 - 1; // a longer one would fire at once

/** @type {WeakMap<AbortSignal, Set<(reason: unknown) => void>>} Node.js warns of many listeners. */
const actionsOf = new WeakMap();

/** @returns {number} */
export function now() {
  return performance.now();
}

/**
 * @param {number} time as now()
 * @param {() => void} action is never called before that time
 * @returns {() => void} cancels it
 */
export function at(time, action) {
  const arm = () => setTimeout(ring, Math.min(Math.max(time - now(), 0), LONGEST_TIMER));
  let timer = arm();
  function ring() {
    if (now() >= time) action();
    else timer = arm();
  }
  return () => clearTimeout(timer);
}

/**
 * @param {AbortSignal | undefined} signal
 * @param {(reason: unknown) => void} action is called at once if the signal is aborted
 * @returns {() => void} cancels it
 */
export function onAbort(signal, action) {
  if (!signal || signal.aborted) {
    if (signal) action(signal.reason);
    return () => {};
  }
  const actions = actionsOf.get(signal) ?? new Set();
  if (!actionsOf.has(signal)) {
    actionsOf.set(signal, actions);
    signal.addEventListener('abort', () => actions.forEach((each) => each(signal.reason)));
  }
  actions.add(action);
  return () => actions.delete(action);
}

/**
 * @template T
 * @param {T | Promise<T>} step
 * @param {number} deadline as now()
 * @param {AbortSignal} [signal]
 * @returns {Promise<T | undefined>} nothing if the deadline or the signal comes first
 */
export async function before(step, deadline, signal) {
  /** @type {(() => void)[]} */
  const cancels = [];
  /** @type {Promise<undefined>} */
  const ended = new Promise((end) => {
    cancels.push(at(deadline, () => end(undefined)), onAbort(signal, () => end(undefined)));
  });
  try {
    return await Promise.race([step, ended]);
  } finally {
    for (const cancel of cancels) cancel();
  }
}

/**
 * @param {number} time as now()
 * @param {AbortSignal} [signal] ends the sleep early
 */
export async function sleepUntil(time, signal) {
  if (time > now()) await before(new Promise(() => {}), time, signal);
}
