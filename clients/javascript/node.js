// The client for Node.js, whose fetch() takes no certificates.
import { X509Certificate, randomBytes } from 'node:crypto';
import dns from 'node:dns';
import { existsSync, readFileSync } from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import { hostname } from 'node:os';
import { join, resolve } from 'node:path';
import tls from 'node:tls';

import { BaseClient } from './src/client.js';

/** @import { Request, Server, Wire } from './src/exchange.js' */

export * from './src/errors.js';

const MEMBER_NAME = 'member.coracle'; // each server's certificate has it

/**
 * A client with a token needs only ca.crt.
 * @param {string} folder
 */
function contextFor(folder) {
  const read = (/** @type {string} */ name) => readFileSync(join(folder, name), 'utf8');
  try {
    const ca = read('ca.crt');
    new X509Certificate(ca); // createSecureContext() would silently trust nobody
    const crl = ca.match(/-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/g) ?? undefined;
    const own = existsSync(join(folder, 'tls.crt')) ? { cert: read('tls.crt'), key: read('tls.key') } : {};
    if (own.key?.includes('ENCRYPTED')) throw new Error('tls.key is encrypted with a passphrase');
    return tls.createSecureContext({ ca, crl, ...own });
  } catch (error) {
    const why = /** @type {Error} */ (error).message;
    throw new Error(`cannot use the certificates in ${folder}: ${why}`, { cause: error });
  }
}

/** @implements {Server} */
class NodeServer {
  #url;
  #host;
  #trust;
  #agent = new http.Agent({ keepAlive: true });
  #turn = 0; // among the addresses of its name
  #hasSeveral = false;

  /**
   * @param {string} address
   * @param {URL} url
   * @param {string | object} trust a folder, or options of tls.connect()
   */
  constructor(address, url, trust) {
    this.address = address;
    this.#url = url;
    this.#host = url.hostname.replace(/^\[|\]$/g, '');
    this.#trust = trust;
    /** @type {(options: unknown, fail: (error: unknown) => void) => net.Socket | undefined} */
    const createConnection = (_, fail) => {
      try {
        return this.#connect();
      } catch (error) { // as in the middle of a renewal
        process.nextTick(fail, error);
        return undefined;
      }
    };
    Object.assign(this.#agent, { createConnection });
  }

  /**
   * @param {Request} request
   * @returns {Wire}
   */
  send({ path, headers, body }) {
    const request = http.request({
      agent: this.#agent,
      method: body === undefined ? 'GET' : 'POST',
      path: this.#url.pathname.replace(/\/+$/, '') + path,
      headers: { ...headers, Host: this.#url.host },
    });
    let isSent = false;
    request.once('socket', (socket) => {
      isSent = !socket.connecting;
      if (!isSent) socket.once('encrypted' in socket ? 'secureConnect' : 'connect', () => { isSent = true; });
    });
    /** @type {AsyncIterator<Buffer>} */
    let parts;
    /** @type {Wire['head']} */
    const head = new Promise((answer, fail) => {
      request.on('error', fail).once('response', (response) => {
        parts = response.on('error', () => {})[Symbol.asyncIterator]();
        answer({ status: response.statusCode ?? 0, header: (name) => String(response.headers[name] ?? '') });
      });
    });
    request.end(body);
    return {
      head,
      read: async () => (await parts.next()).value,
      cancel: () => request.destroy(new Error('canceled')),
      fateAfter(error) {
        // In TLS 1.3, a client hears of its refusal only after it has sent its request.
        const isRefused = /ALERT_.*(CERTIFICATE|UNKNOWN_CA)/.test(Object(error).code);
        if (isRefused || (!isSent && Object(request.socket).authorizationError)) return 'distrusted';
        return isSent ? 'sent' : 'unsent';
      },
    };
  }

  /**
   * Its other connections may be dead, too, and its name may stand for further servers.
   * @param {boolean} hasAnswered
   */
  hasFailed(hasAnswered) {
    this.#turn += 1;
    if (this.#hasSeveral || !hasAnswered) this.close();
  }

  close() {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }

  /** Reads the folder each time, because certificates are renewed. */
  #connect() {
    const isSecure = this.#url.protocol === 'https:';
    const options = {
      host: this.#host,
      port: Number(this.#url.port) || (isSecure ? 443 : 80),
      lookup: this.#lookUp,
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: 2000, // the default is less than some round trips
    };
    if (!isSecure) return net.connect(options).setNoDelay();
    const isFolder = typeof this.#trust === 'string';
    const name = isFolder && !this.address.includes('://') ? MEMBER_NAME : this.#host;
    const trust = typeof this.#trust === 'string' ? { secureContext: contextFor(this.#trust) } : this.#trust;
    return tls.connect({ ...options, servername: net.isIP(name) ? undefined : name, ...trust }).setNoDelay();
  }

  /** @type {net.LookupFunction} */
  #lookUp = (host, options, done) => dns.lookup(host, { ...options, all: true }, (error, found) => {
    if (error) return done(error, []);
    found.sort((one, other) => one.family - other.family || one.address.localeCompare(other.address));
    this.#hasSeveral = found.length > 1;
    found.push(...found.splice(0, this.#turn % found.length));
    return done(null, found);
  });
}

export class Client extends BaseClient {
  /**
   * @param {string | readonly string[]} servers
   * @param {import('./index.js').ClientOptions} options
   */
  constructor(servers = process.env.CORACLE_API ?? '', options = {}) {
    const given = options.tls ?? process.env.CORACLE_TLS;
    const trust = typeof given === 'string' && given ? resolve(given) : { ...Object(given) };
    if (typeof trust === 'string') contextFor(trust); // so that a mistake shows at once
    super(servers, options, {
      serverAt: (address, url) => new NodeServer(address, url, trust),
      randomHex: (bytes) => randomBytes(bytes).toString('hex'),
      hasTls: Boolean(given),
      holder: `${hostname()}:${process.pid}`,
      concurrency: 64,
      hint: 'is that the address of --api, and does it need TLS?',
    });
  }
}
