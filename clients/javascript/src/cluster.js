// Asks one server after another, until there is a final answer or no time is left.
import { OutcomeUnknown, Refused, ReplyLost, Unavailable } from './errors.js';
import { Broken, Exchange } from './exchange.js';
import { before, now, sleepUntil } from './time.js';

/** @import { Head, Request, Server } from './exchange.js' */

const TEMPORARY = [408, 429, 502, 503, 504];
const OF_ONE_SERVER = [404, 410]; // another server may have a newer binary, or older events
export const SHORTEST_PAUSE = 20;
export const LONGEST_PAUSE = 1000;
const RETRIES_AFTER_REFUSAL = 2000; // for so long, at the servers that may know better

/** An answer other than the one that was asked for. */
export class Rejection extends Error {
  /**
   * @param {Head} head
   * @param {string} body
   */
  constructor({ status, header }, body) {
    const { code, text } = explanationIn(body);
    super(`${status} ${text}`);
    const [outcome, ...marks] = header('outcome').split(';').map((each) => each.trim());
    const retryAfter = header('retry-after').trim();
    this.status = status;
    this.code = code;
    this.isWrong = status >= 300 && status < 500;
    this.outcome = outcome || (this.isWrong ? 'not-applied' : 'unknown');
    this.isFinal = marks.includes('final');
    this.isTemporary = !this.isFinal && (TEMPORARY.includes(status) || (status >= 500 && !outcome));
    this.retryAfter = /^\d*$/.test(retryAfter)
      ? 1000 * Number(retryAfter) : Math.max(Date.parse(retryAfter) - Date.now(), 0) || 0;
  }
}

/** @param {string} body */
function explanationIn(body) {
  try {
    const { error, message } = JSON.parse(body);
    if (typeof error === 'string') return { code: error, text: `${error}: ${message}` };
  } catch {
    // as from a proxy
  }
  const text = `${JSON.stringify(body.slice(0, 100))}, which is not from a Coracle service`;
  return { code: '', text };
}

/** A call, and what its attempts have shown so far. */
export class Operation {
  inDoubt = false; // an attempt may have been applied
  began = [0, 0]; // the first such attempt, by both clocks
  retriesUntil = Infinity; // unless it is in doubt; finite after a refusal
  trouble = 'no time was left';
  /** @type {Rejection | undefined} */
  rejection;

  /**
   * @param {string} name
   * @param {Request} request
   * @param {{ deadline: number, patience: number, isCommand?: boolean, signal?: AbortSignal }} terms
   *   `patience` is that with a silent server.
   */
  constructor(name, request, { deadline, patience, isCommand = false, signal }) {
    this.name = name;
    this.request = request;
    this.deadline = deadline;
    this.patience = patience;
    this.isCommand = isCommand;
    this.signal = signal;
  }

  get isRefused() {
    return this.retriesUntil < Infinity;
  }

  /**
   * A server refuses a retry whose key it may have forgotten.
   * @param {string} [token]
   * @returns {Request}
   */
  nextRequest(token) {
    const times = [now(), Date.now()]; // the first may stand still while the machine sleeps
    if (!this.inDoubt) this.began = times;
    const age = Math.ceil(Math.max(times[0] - this.began[0], times[1] - this.began[1]));
    const headers = { ...this.request.headers };
    if (this.inDoubt) headers['Idempotency-Key-Age'] = `${age}ms`;
    if (token !== undefined) headers.Authorization = `Bearer ${token}`;
    return { ...this.request, headers };
  }

  /**
   * @param {typeof import('./errors.js').CoracleError} Kind
   * @param {unknown} [cause]
   */
  failure(Kind, cause) {
    const details = { code: this.rejection?.code, status: this.rejection?.status, cause };
    if (!this.inDoubt) return new Kind(`${this.name}: ${this.trouble}`, details);
    return new OutcomeUnknown(`${this.name} may have been applied: ${this.trouble}`, details);
  }

  /**
   * @param {Server} server
   * @param {Rejection} rejection
   * @returns {boolean} whether this server may yet answer otherwise. It throws if none will.
   */
  rejected(server, rejection) {
    const { isTemporary } = rejection;
    if (!(isTemporary && this.isRefused)) {
      this.trouble = `${server.address} says ${rejection.message}`;
      this.rejection = rejection;
    }
    if (rejection.isFinal && 'Idempotency-Key' in this.request.headers) this.inDoubt = false;
    this.inDoubt ||= this.isCommand && rejection.outcome !== 'not-applied';
    if (rejection.isFinal && rejection.outcome === 'applied') {
      this.inDoubt = false;
      throw this.failure(ReplyLost);
    }
    const isWrong = rejection.isWrong && !OF_ONE_SERVER.includes(rejection.status);
    if (rejection.isFinal || (isWrong && !isTemporary && !this.inDoubt)) throw this.failure(Refused);
    if (!isTemporary) this.retriesUntil = Math.min(this.retriesUntil, now() + RETRIES_AFTER_REFUSAL);
    return isTemporary;
  }

  /**
   * @param {Server} server
   * @param {Broken} broken
   * @param {string} hint
   * @returns {boolean} whether this server may yet answer
   */
  broke(server, broken, hint) {
    const wasSent = broken.fate === 'sent';
    this.inDoubt ||= this.isCommand && wasSent;
    if (broken.isSilent) this.patience *= 2; // the call may be slow on all servers
    if (!this.rejection) this.trouble = `${server.address}: ${broken.message}${wasSent ? hint : ''}`;
    return broken.fate !== 'distrusted';
  }
}

export class Cluster {
  #token;
  #hint;
  #first = 0; // whom the next call asks first

  /**
   * @param {Server[]} servers
   * @param {import('../index.js').ClientOptions['token']} token
   * @param {string} hint what to check until a server has answered
   */
  constructor(servers, token, hint) {
    this.servers = servers;
    this.#token = token;
    this.#hint = ` (${hint})`;
  }

  /**
   * @template T
   * @param {Operation} operation
   * @param {(exchange: Exchange) => Promise<T>} attempt throws a Rejection, or Broken
   * @returns {Promise<T>}
   */
  async persist(operation, attempt) {
    const turns = [...this.servers.slice(this.#first), ...this.servers.slice(0, this.#first)]
      .map((server) => ({ server, ready: 0, pause: SHORTEST_PAUSE }));
    for (let turn; (turn = turns.sort((one, other) => one.ready - other.ready).shift());) {
      if (turn.ready > 0) await sleepUntil(Math.min(turn.ready, operation.deadline), operation.signal);
      const token = this.#token === undefined ? undefined : await this.#tokenFor(operation);
      operation.signal?.throwIfAborted();
      if (now() >= operation.deadline) break;
      const { server } = turn;
      let pause = turn.pause * (1 + Math.random()) / 2;
      let mayHelp;
      try {
        const result = await attempt(new Exchange(server, operation.nextRequest(token), operation.signal));
        this.#first = this.servers.indexOf(server);
        this.#hint = '';
        return result;
      } catch (error) {
        if (error instanceof Rejection) {
          this.#hint = '';
          mayHelp = operation.rejected(server, error);
          pause += error.retryAfter;
        } else if (error instanceof Broken) {
          mayHelp = operation.broke(server, error, this.#hint);
        } else {
          throw error;
        }
        this.leave(server, error instanceof Rejection);
      }
      if (mayHelp && (operation.inDoubt || now() + pause <= operation.retriesUntil)) {
        turns.push({ server, ready: now() + pause, pause: Math.min(2 * turn.pause, LONGEST_PAUSE) });
      }
    }
    throw operation.failure(operation.isRefused ? Refused : Unavailable);
  }

  /** @param {Server} server */
  leave(server, hasAnswered = false) {
    server.hasFailed(hasAnswered);
    if (this.servers[this.#first] === server) this.#first = (this.#first + 1) % this.servers.length;
  }

  /**
   * Gives up waiting for the token when the operation ends.
   * @param {Operation} operation
   */
  async #tokenFor(operation) {
    try {
      const given = typeof this.#token === 'function' ? this.#token() : this.#token;
      const token = String(await before(given, operation.deadline, operation.signal)).trim();
      if (/[^ -~]/.test(token)) throw new TypeError('a token must be one line of ASCII');
      return token;
    } catch (error) {
      throw operation.inDoubt ? operation.failure(OutcomeUnknown, error) : error;
    }
  }
}
