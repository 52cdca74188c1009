// Limits the calls in progress, because each of them needs a connection.
import { Unavailable } from './errors.js';
import { before } from './time.js';

export class Turns {
  #free;
  /** @type {Set<(hasTurn: true) => void>} in the order of arrival */
  #waiting = new Set();

  /** @param {number} count */
  constructor(count) {
    this.#free = count;
  }

  /**
   * @template T
   * @param {import('./cluster.js').Operation} operation
   * @param {() => Promise<T>} act
   */
  async take({ name, deadline, signal }, act) {
    if (this.#free > 0) {
      this.#free -= 1;
    } else {
      /** @type {(hasTurn: true) => void} */
      let wake = () => {};
      await before(new Promise((resolve) => { this.#waiting.add(wake = resolve); }), deadline, signal);
      if (this.#waiting.delete(wake)) {
        signal?.throwIfAborted();
        throw new Unavailable(`${name}: it has waited for the calls before it: see the option concurrency`);
      }
    }
    try {
      return await act();
    } finally {
      const [next] = this.#waiting;
      if (this.#waiting.delete(next)) next(true);
      else this.#free += 1;
    }
  }
}
