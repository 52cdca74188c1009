// Commands and queries, on any platform. index.d.ts has the contracts.
import { Cluster, Operation, Rejection } from './cluster.js';
import { Refused } from './errors.js';
import { Broken } from './exchange.js';
import { parseJson, printJson } from './json.js';
import { Contender } from './lock.js';
import { now } from './time.js';
import { Turns } from './turns.js';
import { Watch } from './watch.js';

/**
 * @import * as api from '../index.js'
 *
 * @typedef {object} Platform
 * @property {(address: string, url: URL) => import('./exchange.js').Server} serverAt
 * @property {import('./json.js').RandomHex} randomHex
 * @property {boolean} hasTls
 * @property {string} [page] The URL of this web page, for addresses that are paths.
 * @property {string} holder Of a lock, by default.
 * @property {string} hint What to check if no server has ever answered.
 * @property {number} concurrency By default.
 *
 * @typedef {{ patience: number, turns: Turns }} Lane A lock has its own, so that no load delays it.
 */

/**
 * @param {string} address
 * @param {string} scheme for HOST:PORT
 * @param {string} [page]
 */
function urlOf(address, scheme, page) {
  const isHostAndPort = /^[^/=]+:\d+$/.test(address);
  try {
    const url = new URL(isHostAndPort ? `${scheme}://${address}` : address, page);
    const isPlain = !url.username && !url.password && !url.search && !url.hash && /^https?:$/.test(url.protocol);
    if (isPlain && (isHostAndPort || address.includes('/'))) return url;
  } catch {
    // its message would show the whole address
  }
  const shown = address.replace(/^.*@|(?<=[?#]).*/g, '...'); // those parts may be secret
  throw new TypeError(`${JSON.stringify(shown)} is neither HOST:PORT nor a URL`);
}

/**
 * @param {string} position
 * @param {string} known
 */
function isNewer(position, known) {
  const [[cluster, index, offset], old] = [position, known].map((each) => each.split('-'));
  return cluster !== old[0] || (Number(index) - Number(old[1]) || Number(offset) - Number(old[2])) > 0;
}

/** @implements {api.Client} */
export class BaseClient {
  #platform;
  #cluster;
  #timeout;
  #lane;
  #position = '';

  /**
   * @param {string | readonly string[]} servers
   * @param {api.ClientOptions} options
   * @param {Platform} platform
   */
  constructor(servers, options, platform) {
    const { token, timeout = 10_000, attemptTimeout = 1000, concurrency = platform.concurrency } = options;
    const addresses = String(servers).split(/[\s,]+/).filter(Boolean);
    if (addresses.length === 0) {
      throw new TypeError("name the servers' --api addresses, or in Node.js set CORACLE_API");
    }
    if (!(timeout > 0 && attemptTimeout > 0 && concurrency > 0)) {
      throw new RangeError('the timeouts and the concurrency must be above 0');
    }
    const scheme = platform.hasTls || token !== undefined ? 'https' : 'http';
    const all = addresses.map((each) => platform.serverAt(each, urlOf(each, scheme, platform.page)));
    this.#platform = platform;
    this.#cluster = new Cluster(all, token, platform.hint);
    this.#timeout = timeout;
    this.#lane = { patience: attemptTimeout, turns: new Turns(concurrency) };
  }

  get position() {
    return this.#position;
  }

  /** @type {api.Client['call']} */
  call(command, fields, options) {
    return this.#call(this.#lane, command, fields, options);
  }

  /** @type {api.Client['query']} */
  async query(query, fields, options) {
    return (await this.read(query, fields, options)).value;
  }

  /** @type {api.Client['read']} */
  read(query, fields, options) {
    return this.#read(this.#lane, query, fields, options);
  }

  /** @type {api.Client['watch']} */
  watch(options) {
    return this.#watch(this.#lane, options);
  }

  /** @type {api.Client['lock']} */
  async lock(name, work, options = {}) {
    /** @type {ConstructorParameters<typeof Contender>[0]} */
    const storeWith = (limit) => {
      const lane = { patience: Math.min(limit, this.#lane.patience), turns: new Turns(Infinity) };
      return {
        call: (...given) => this.#call(lane, ...given),
        read: (...given) => this.#read(lane, ...given),
        watch: (...given) => this.#watch(lane, ...given),
      };
    };
    const holder = options.holder || this.#platform.holder;
    return new Contender(storeWith, name, { ...options, holder }, this.#platform.randomHex).hold(work);
  }

  close() {
    for (const server of this.#cluster.servers) server.close();
  }

  /**
   * @param {Lane} lane
   * @param {string} command
   * @param {object} [fields]
   * @param {api.CallOptions} options
   */
  async #call(lane, command, fields, { key, repeatable, timeout = this.#timeout, signal } = {}) {
    if (repeatable && key !== undefined) throw new TypeError('a repeatable command has no key');
    /** @type {Record<string, string>} */
    const headers = repeatable ? {} : { 'Idempotency-Key': key ?? this.#platform.randomHex(16) };
    const deadline = now() + timeout;
    return (await this.#ask(command, fields, headers, { ...lane, deadline, isCommand: true, signal })).value;
  }

  /**
   * @param {Lane} lane
   * @param {string} query
   * @param {object} [fields]
   * @param {api.QueryOptions} options
   */
  async #read(lane, query, fields, { local, maxAge, minPosition, timeout = this.#timeout, signal } = {}) {
    const terms = { ...lane, deadline: now() + timeout, signal };
    /** @type {Record<string, string>} */
    const headers = { 'Read-Only': 'true' };
    if (local || maxAge !== undefined || minPosition !== undefined) {
      headers['Read-Consistency'] = 'local';
      headers['Read-Min-Position'] = minPosition ?? this.#position;
    }
    if (maxAge !== undefined) headers['Read-Max-Age'] = `${maxAge.toFixed(6)}ms`;
    try {
      return await this.#ask(query, fields, headers, terms);
    } catch (error) {
      const isAfterRestore = error instanceof Refused && error.code === 'foreign_position';
      if (!isAfterRestore || minPosition !== undefined) throw error;
      if (this.#position === headers['Read-Min-Position']) this.#position = '';
      return this.#ask(query, fields, { ...headers, 'Read-Min-Position': this.#position }, terms);
    }
  }

  /**
   * @param {Lane} lane
   * @param {api.WatchOptions} options
   */
  async #watch(lane, options = {}) {
    if (typeof options !== 'object') throw new TypeError('write watch({ prefix })');
    return new Watch(this.#cluster, options, {
      timeout: this.#timeout,
      patience: lane.patience,
      onEvent: (position) => this.#advance(position),
      parse: (text) => parseJson(text, this.#platform.randomHex),
    }).begin();
  }

  /** @param {string} position */
  #advance(position) {
    if (isNewer(position, this.#position)) this.#position = position;
  }

  /**
   * @param {string} name
   * @param {object | undefined} fields
   * @param {Record<string, string>} headers
   * @param {ConstructorParameters<typeof Operation>[2] & Lane} terms
   * @returns {Promise<api.Reading<any>>}
   */
  #ask(name, fields, headers, terms) {
    if (!/^[\w-]+$/.test(name)) {
      throw new TypeError(`${JSON.stringify(name)} is not the name of a command or query`);
    }
    if (Object.values(headers).some((value) => /[^ -~]/.test(value))) {
      throw new TypeError('a key or a position must be one line of ASCII');
    }
    const { randomHex } = this.#platform;
    const operation = new Operation(name, {
      path: `/${name}`,
      headers: { ...headers, 'Content-Type': 'application/json' },
      body: printJson(fields ?? {}, randomHex),
    }, terms);
    return terms.turns.take(operation, () => this.#cluster.persist(operation, async (exchange) => {
      const head = await exchange.head(operation.patience, terms.deadline);
      const body = await exchange.rest(operation.patience, terms.deadline);
      // Chromium takes the end of a plain connection for the end of the headers.
      const isCut = body === '' && (head.status === 200 || head.header('outcome') !== '');
      if (isCut) throw new Broken('the answer has no body');
      const position = head.header('write-position') || head.header('watch-position');
      if (position) this.#advance(position);
      if (head.status !== 200 || !position) throw new Rejection(head, body);
      const age = Number.parseInt(head.header('read-age'), 10);
      try {
        return { value: parseJson(body, randomHex), position, age: Number.isNaN(age) ? undefined : age };
      } catch (error) {
        throw new Broken(`the reply is cut off: ${error}`);
      }
    }));
  }
}
