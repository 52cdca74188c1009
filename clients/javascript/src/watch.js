// The events of a service, from whichever server has them.
import { LONGEST_PAUSE, Operation, Rejection, SHORTEST_PAUSE } from './cluster.js';
import { Refused, Unavailable, WatchExpired } from './errors.js';
import { Broken } from './exchange.js';
import { now, onAbort, sleepUntil } from './time.js';

/**
 * @import { Cluster } from './cluster.js'
 * @import { Exchange } from './exchange.js'
 * @import * as api from '../index.js'
 */

/** One response with server-sent events. */
class Stream {
  /** @type {Map<string, string>[]} those with an id, the next one last */
  messages = [];
  #line = '';
  /** @type {Map<string, string>} */
  #fields = new Map();

  /** @param {Exchange} exchange */
  constructor(exchange) {
    this.exchange = exchange;
  }

  /**
   * Waits until there is a message. Throws Broken at the end.
   * @param {number} patience
   * @param {number} deadline
   */
  async fill(patience, deadline) {
    while (this.messages.length === 0) {
      const text = await this.exchange.read(patience, deadline);
      if (text === undefined) throw new Broken('the stream of events has ended: is there a leader?');
      const lines = text.split('\n');
      lines[0] = this.#line + lines[0];
      this.#line = lines.pop() ?? '';
      for (const line of lines) this.#take(line.trimEnd());
      this.messages.reverse();
    }
  }

  /** @param {string} line */
  #take(line) {
    if (line) {
      const colon = line.indexOf(':');
      this.#fields.set(line.slice(0, colon), line.slice(colon + 1).trimStart());
      return;
    }
    if (this.#fields.has('id')) this.messages.push(this.#fields);
    this.#fields = new Map();
  }
}

/** @implements {api.Watch<any>} */
export class Watch {
  #cluster;
  #terms;
  #prefix;
  #signal;
  #heartbeat;
  #ended = new AbortController();
  #ignoreSignal = () => {};
  /** @type {Stream | undefined} */
  #stream;

  /**
   * @param {Cluster} cluster
   * @param {api.WatchOptions} options
   * @param {{ timeout: number, patience: number, onEvent(position: string): void,
   *           parse(text: string): any }} terms
   */
  constructor(cluster, { prefix = '', after = '', signal }, terms) {
    this.position = after;
    this.#cluster = cluster;
    this.#terms = terms;
    this.#prefix = prefix;
    this.#signal = signal;
    this.#heartbeat = Math.min(Math.max(Math.round(terms.patience), 50), 10_000); // the servers' limits
  }

  async begin() {
    this.#ignoreSignal = onAbort(this.#signal, () => this.close());
    try {
      this.#stream = await this.#connect();
    } catch (error) {
      this.close();
      this.#signal?.throwIfAborted();
      throw error;
    }
    this.position ||= this.#stream.messages.at(-1)?.get('id') ?? '';
    return this;
  }

  close() {
    this.#ended.abort();
    this.#ignoreSignal();
    this.#stream?.exchange.cancel();
  }

  async* [Symbol.asyncIterator]() {
    const ended = this.#ended.signal;
    try {
      while (!ended.aborted) {
        const message = this.#stream?.messages.pop();
        if (!message) {
          await this.#readMore();
          continue;
        }
        this.position = message.get('id') ?? '';
        if (message.has('event')) continue;
        this.#terms.onEvent(this.position);
        const { key, value } = this.#terms.parse(message.get('data') ?? '');
        yield { key, value, position: this.position };
      }
    } catch (error) {
      if (!ended.aborted) throw error;
    } finally {
      this.close();
    }
    this.#signal?.throwIfAborted();
  }

  async #readMore() {
    try {
      if (this.#stream) await this.#stream.fill(this.#heartbeat + this.#terms.patience, Infinity);
      else this.#stream = await this.#connect();
    } catch (error) {
      if (!(error instanceof Broken || error instanceof Unavailable)) throw error;
      if (this.#stream) this.#cluster.leave(this.#stream.exchange.server);
      const pause = this.#stream ? SHORTEST_PAUSE : LONGEST_PAUSE;
      this.#stream = undefined;
      await sleepUntil(now() + pause * Math.random(), this.#ended.signal);
    }
  }

  async #connect() {
    const { timeout, patience } = this.#terms;
    const request = {
      path: `/events?${new URLSearchParams({ prefix: this.#prefix, after: this.position })}`,
      headers: { 'Watch-Heartbeat': `${this.#heartbeat}ms` },
    };
    const deadline = now() + timeout;
    const operation = new Operation('watch', request, { deadline, patience, signal: this.#ended.signal });
    try {
      return await this.#cluster.persist(operation, async (exchange) => {
        const head = await exchange.head(operation.patience, deadline);
        if (!head.header('content-type').startsWith('text/event-stream')) {
          throw new Rejection(head, await exchange.rest(operation.patience, deadline));
        }
        const stream = new Stream(exchange);
        await stream.fill(operation.patience, deadline);
        return stream;
      });
    } catch (error) {
      if (error instanceof Refused && error.status === 410) throw new WatchExpired(error.message, error);
      throw error;
    }
  }
}
