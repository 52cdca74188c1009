// A lock in the key-value store, by the rules of docs/guide/leader-election.md.
//
// The store starts a lease after the holder has first sent its request. So a holder that counts
// from the sending is never later than the store, however long replies take.
import {
  CoracleError, LockLost, LockTaken, Refused, Unavailable, WatchExpired,
} from './errors.js';
import { at, now, onAbort, sleepUntil } from './time.js';

/** @import * as api from '../index.js' */

const TRUSTED_PART = 0.9; // of a lease; the rest is for clocks whose rates differ
const RENEWALS_PER_LEASE = 5;
const RELEASE_WITHIN = 2000;
const PAUSE_AFTER_OUTAGE = 50;
const LARGEST_SPREAD = 16; // of the pause before a race for the free lock
const DISK_FULL = 507;
const YEAR = 366 * 86_400_000;

/** @implements {api.Lease} */
class Lease {
  #stop = new AbortController();
  #deadline = Infinity;
  #stopTime;
  #cancelTimer = () => {};
  /** @type {LockLost | undefined} */
  loss;

  /**
   * @param {string} name
   * @param {number | bigint} token
   * @param {string} value
   * @param {number} stopTime
   */
  constructor(name, token, value, stopTime) {
    this.name = name;
    this.token = token;
    this.value = value;
    this.signal = this.#stop.signal;
    this.#stopTime = stopTime;
  }

  holds() {
    return now() < this.#deadline;
  }

  mustStop() {
    if (!this.loss && now() >= this.#deadline - this.#stopTime) {
      this.loss = new LockLost(`the lock ${JSON.stringify(this.name)} could not be kept`);
      this.stop(this.loss);
    }
    return this.signal.aborted;
  }

  /** @param {unknown} [reason] */
  stop(reason) {
    this.#stop.abort(reason);
  }

  /** @param {number} deadline */
  move(deadline) {
    this.mustStop(); // a renewal that comes too late does not take that back
    this.#deadline = deadline;
    this.#cancelTimer();
    if (!this.mustStop()) this.#cancelTimer = at(deadline - this.#stopTime, () => this.mustStop());
  }
}

export class Contender {
  #store;
  #name;
  #terms;
  #newValue;
  #value;
  #mayOwn = false;
  #otherHolder = '';
  #sent = 0; // the last request that has started a lease
  #heldUntil = 0; // at least

  /**
   * @param {(patience: number) => Pick<api.Client, 'call' | 'read' | 'watch'>} storeWith
   * @param {string} name
   * @param {api.LockOptions & { holder: string }} options
   * @param {import('./json.js').RandomHex} randomHex
   */
  constructor(storeWith, name, options, randomHex) {
    const { ttl = 10_000, stopTime = ttl / 4, holdAtLeast = 0, wait = Infinity, holder, signal } = options;
    if (!name || new TextEncoder().encode(holder).length > 1000) {
      throw new RangeError('a lock needs a name, and a holder of at most 1,000 bytes');
    }
    if (!(ttl >= 10 && ttl <= YEAR && holdAtLeast >= 0 && holdAtLeast <= YEAR)) {
      throw new RangeError('a lease must last from 10 ms to a year');
    }
    if (!(stopTime >= 0 && stopTime <= ttl * 7 / 10)) {
      throw new RangeError('stopTime must be at most seven tenths of ttl');
    }
    this.#store = storeWith(ttl / 8);
    this.#name = name;
    this.#terms = { ttl, stopTime, holdAtLeast, wait, signal };
    // No delayed request can renew or delete the key of a later acquisition.
    this.#newValue = () => `${holder}/${randomHex(8)}`;
    this.#value = this.#newValue();
  }

  /**
   * @template Result
   * @param {(lease: api.Lease) => Result | Promise<Result>} work
   */
  async hold(work) {
    let lease;
    try {
      lease = await this.#acquire(now() + this.#terms.wait);
      return await this.#workUnder(lease, work);
    } finally {
      await this.#release(lease ? this.#heldUntil - now() : 0);
    }
  }

  /**
   * @template Result
   * @param {Lease} lease
   * @param {(lease: api.Lease) => Result | Promise<Result>} work
   */
  async #workUnder(lease, work) {
    const ended = new AbortController();
    const ignoreSignal = onAbort(this.#terms.signal, (reason) => lease.stop(reason));
    void this.#keepRenewing(lease, ended.signal);
    try {
      const result = await work(lease);
      if (lease.mustStop() && lease.loss) throw lease.loss;
      return result;
    } catch (error) {
      if (!(lease.mustStop() && lease.loss) || error === lease.loss) throw error;
      throw new LockLost(lease.loss.message, { cause: error });
    } finally {
      ended.abort();
      ignoreSignal();
      lease.stop();
      lease.move(-Infinity);
    }
  }

  /** @param {number} end */
  async #acquire(end) {
    const name = JSON.stringify(this.#name);
    for (let spread = 0; ; spread = Math.min(2 * spread + 2, LARGEST_SPREAD)) {
      try {
        const lease = await this.#take();
        if (lease) return lease;
        if (now() >= end) break;
        await this.#awaitFree(end, spread);
      } catch (error) {
        if (!(error instanceof CoracleError) || error === this.#terms.signal?.reason) throw error;
        if (error instanceof Refused && error.status !== DISK_FULL) throw error;
        if (now() >= end) throw new Unavailable(`lock ${name}: ${error.message}`, error);
        await sleepUntil(now() + PAUSE_AFTER_OUTAGE);
      }
    }
    throw new LockTaken(`the lock ${name} is held by ${JSON.stringify(this.#otherHolder)}`);
  }

  /** The key has this value already after an unknown outcome, or after a late reply. */
  async #take() {
    const { stopTime, holdAtLeast, signal } = this.#terms;
    const ttl = Math.max(this.#terms.ttl, holdAtLeast);
    for (let expected = null, wasLate = false; ;) {
      signal?.throwIfAborted();
      const wasInDoubt = this.#mayOwn;
      this.#mayOwn = true;
      this.#sent = now();
      const fields = { key: this.#name, value: this.#value, expected, ttl_ms: Math.ceil(ttl), with_token: true };
      /** @type {{ done: boolean, previous: string | null, token: number | bigint }} */
      const written = await this.#store.call('compare_and_set', fields, { signal }).catch((error) => {
        this.#mayOwn = wasInDoubt || error === signal?.reason || error?.applied !== false;
        throw error;
      });
      if (!written.done) {
        expected = written.previous;
        this.#mayOwn = expected === this.#value;
        if (expected === null || this.#mayOwn) continue;
        this.#otherHolder = expected;
        return undefined;
      }
      const deadline = this.#sent + TRUSTED_PART * ttl;
      if (now() + (now() - this.#sent) < deadline - stopTime) { // there is time to renew
        const lease = new Lease(this.#name, written.token, this.#value, stopTime);
        lease.move(deadline);
        this.#heldUntil = now() + holdAtLeast;
        return lease;
      }
      if (wasLate) {
        await this.#release(0);
        throw new Unavailable(`a lease of ${this.#terms.ttl} ms is too short for this cluster`);
      }
      expected = this.#value;
      wasLate = true;
    }
  }

  /**
   * Those who have lost races pause and read first, so that no crowd writes at once.
   * @param {number} end
   * @param {number} spread
   */
  async #awaitFree(end, spread) {
    const { signal } = this.#terms;
    while (now() < end) {
      const holder = await this.#store.read('get', { key: this.#name }, { signal });
      if (holder.value === null || holder.value === this.#value) return;
      await this.#awaitRemoval(holder.position, end).catch((error) => {
        if (!(error instanceof WatchExpired)) throw error;
      });
      if (spread === 0) return;
      await sleepUntil(now() + spread * Math.random());
    }
  }

  /**
   * @param {string} after
   * @param {number} end
   */
  async #awaitRemoval(after, end) {
    const events = await this.#store.watch({ prefix: this.#name, after, signal: this.#terms.signal });
    const cancelTimer = at(end, () => events.close());
    try {
      for await (const { key, value } of events) if (key === this.#name && value.value === null) return;
    } finally {
      cancelTimer();
    }
  }

  /**
   * @param {Lease} lease
   * @param {AbortSignal} ended
   */
  async #keepRenewing(lease, ended) {
    const interval = (TRUSTED_PART * this.#terms.ttl - this.#terms.stopTime) / RENEWALS_PER_LEASE;
    for (let due = this.#sent + interval; ;) {
      await sleepUntil(due, ended);
      const sent = now();
      const ttl = Math.max(this.#terms.ttl, this.#heldUntil - sent);
      const isOurs = await this.#renew(ttl, { timeout: this.#terms.ttl / 4, signal: ended })
        .catch(() => undefined);
      if (ended.aborted) return;
      if (isOurs !== undefined) lease.move(isOurs ? sent + TRUSTED_PART * ttl : -Infinity);
      if (isOurs === false) return;
      due = isOurs ? sent + interval : now() + PAUSE_AFTER_OUTAGE;
    }
  }

  /**
   * @param {number} ttl
   * @param {api.Limits} limits
   * @returns {Promise<boolean>}
   */
  async #renew(ttl, limits) {
    const fields = { key: this.#name, expected: this.#value, ttl_ms: Math.ceil(ttl) };
    return (await this.#store.call('renew', fields, { repeatable: true, ...limits })).done;
  }

  /**
   * If that fails, the key expires.
   * @param {number} after
   */
  async #release(after) {
    if (!this.#mayOwn) return;
    const timeout = Math.min(this.#terms.ttl, RELEASE_WITHIN);
    const fields = { key: this.#name, expected: this.#value };
    const sending = after > 0
      ? this.#renew(after, { timeout })
      : this.#store.call('compare_and_delete', fields, { repeatable: true, timeout });
    await sending.catch(() => {});
    this.#mayOwn = false;
    this.#value = this.#newValue();
  }
}
