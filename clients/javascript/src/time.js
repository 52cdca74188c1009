// Timers that take any span, and signals that follow each other.

const LONGEST_TIMER = 2 ** 31 - 1; // a longer one would fire at once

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
  const listener = () => action(signal?.reason);
  if (signal?.aborted) listener();
  signal?.addEventListener('abort', listener);
  return () => signal?.removeEventListener('abort', listener);
}

/**
 * @param {number} time as now()
 * @param {AbortSignal} [signal] ends the sleep early
 * @returns {Promise<void>}
 */
export async function sleepUntil(time, signal) {
  if (time <= now()) return;
  /** @type {(() => void)[]} */
  const cancels = [];
  await new Promise((wake) => {
    cancels.push(at(time, () => wake(undefined)), onAbort(signal, wake));
  });
  for (const cancel of cancels) cancel();
}
