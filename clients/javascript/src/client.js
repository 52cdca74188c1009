// Commands and queries, on any platform. index.d.ts has the contracts.
import { Cluster, Operation, Rejection } from './cluster.js';
import { Refused } from './errors.js';
import { Broken } from './exchange.js';
import { parseJson, printJson } from './json.js';
import { Contender } from './lock.js';
import { now } from './time.js';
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
 */

const KEY_TRUSTED_FOR = 30 * 60_000; // half of the time for which servers keep a key by default

/**
 * @param {string} address
 * @param {string} scheme for HOST:PORT
 * @param {string} [page]
 */
function urlOf(address, scheme, page) {
  const isHostAndPort = /^[^/=]+:\d+$/.test(address);
  try {
    const url = new URL(isHostAndPort ? `${scheme}://${address}` : address, page);
    const isPlain = !url.username && !url.search && !url.hash && /^https?:$/.test(url.protocol);
    if (isPlain && (isHostAndPort || address.includes('/'))) return url;
  } catch {
    // its message would show a password
  }
  throw new TypeError(`${JSON.stringify(address.split('@').pop())} is neither HOST:PORT nor a URL`);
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
  #attemptTimeout;
  #position = '';

  /**
   * @param {string | readonly string[]} servers
   * @param {api.ClientOptions} options
   * @param {Platform} platform
   */
  constructor(servers, { token, timeout = 10_000, attemptTimeout = 1000 }, platform) {
    const addresses = String(servers).split(/[\s,]+/).filter(Boolean);
    if (addresses.length === 0) {
      throw new TypeError("name the servers' --api addresses, or in Node.js set CORACLE_API");
    }
    if (!(timeout > 0 && attemptTimeout > 0)) throw new RangeError('a timeout must be above 0');
    const scheme = platform.hasTls || token !== undefined ? 'https' : 'http';
    const all = addresses.map((each) => platform.serverAt(each, urlOf(each, scheme, platform.page)));
    this.#platform = platform;
    this.#cluster = new Cluster(all, token, platform.hint);
    this.#timeout = timeout;
    this.#attemptTimeout = attemptTimeout;
  }

  get position() {
    return this.#position;
  }

  /** @type {api.Client['call']} */
  call(command, fields, options) {
    return this.#call(this.#attemptTimeout, command, fields, options);
  }

  /** @type {api.Client['query']} */
  async query(query, fields, options) {
    return (await this.read(query, fields, options)).value;
  }

  /** @type {api.Client['read']} */
  read(query, fields, options) {
    return this.#read(this.#attemptTimeout, query, fields, options);
  }

  /** @type {api.Client['watch']} */
  watch(options) {
    return this.#watch(this.#attemptTimeout, options);
  }

  /** @type {api.Client['lock']} */
  async lock(name, work, options = {}) {
    /** @type {ConstructorParameters<typeof Contender>[0]} */
    const storeWith = (limit) => {
      const patience = Math.min(limit, this.#attemptTimeout);
      return {
        call: (...given) => this.#call(patience, ...given),
        read: (...given) => this.#read(patience, ...given),
        watch: (...given) => this.#watch(patience, ...given),
      };
    };
    const holder = options.holder || this.#platform.holder;
    return new Contender(storeWith, name, { ...options, holder }, this.#platform.randomHex).hold(work);
  }

  close() {
    for (const server of this.#cluster.servers) server.close();
  }

  /**
   * @param {number} patience
   * @param {string} command
   * @param {object} [fields]
   * @param {api.CallOptions} options
   */
  async #call(patience, command, fields, { key, repeatable, timeout = this.#timeout, signal } = {}) {
    if (repeatable && key !== undefined) throw new TypeError('a repeatable command has no key');
    /** @type {Record<string, string>} */
    const headers = repeatable ? {} : { 'Idempotency-Key': key ?? this.#platform.randomHex(16) };
    const deadline = now() + Math.min(timeout, KEY_TRUSTED_FOR);
    return (await this.#ask(command, fields, headers, { deadline, patience, isCommand: true, signal })).value;
  }

  /**
   * @param {number} patience
   * @param {string} query
   * @param {object} [fields]
   * @param {api.QueryOptions} options
   */
  async #read(patience, query, fields, { local, maxAge, minPosition, timeout = this.#timeout, signal } = {}) {
    const terms = { deadline: now() + timeout, patience, signal };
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
   * @param {number} patience
   * @param {api.WatchOptions} options
   */
  async #watch(patience, options = {}) {
    if (typeof options !== 'object') throw new TypeError('write watch({ prefix })');
    return new Watch(this.#cluster, options, {
      timeout: this.#timeout,
      patience,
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
   * @param {ConstructorParameters<typeof Operation>[2]} terms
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
    return this.#cluster.persist(operation, async (exchange) => {
      const head = await exchange.head(operation.patience, terms.deadline);
      const body = await exchange.rest(operation.patience, terms.deadline);
      const position = head.header('write-position') || head.header('watch-position');
      if (position) this.#advance(position);
      if (head.status !== 200 || !position) throw new Rejection(head, body);
      const age = Number.parseInt(head.header('read-age'), 10);
      try {
        return { value: parseJson(body, randomHex), position, age: Number.isNaN(age) ? undefined : age };
      } catch (error) {
        throw new Broken(`the reply is cut off: ${error}`);
      }
    });
  }
}
