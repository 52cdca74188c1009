// The client for browsers, and for other platforms that have only fetch().
import { BaseClient } from './src/client.js';

/** @import { Request, Wire } from './src/exchange.js' */

export * from './src/errors.js';

/**
 * A browser does not tell whether a request that has failed was sent.
 * @param {URL} url
 * @param {Request} request
 * @param {RequestCredentials} [credentials]
 * @returns {Wire}
 */
function send(url, { path, headers, body }, credentials) {
  const controller = new AbortController();
  /** @type {ReadableStreamDefaultReader<Uint8Array> | undefined} */
  let reader;
  const head = fetch(url.href.replace(/\/+$/, '') + path, {
    method: body === undefined ? 'GET' : 'POST',
    headers,
    body,
    credentials,
    cache: 'no-store',
    redirect: 'error',
    signal: controller.signal,
  }).then((response) => {
    reader = response.body?.getReader();
    return { status: response.status, header: (/** @type {string} */ name) => response.headers.get(name) ?? '' };
  });
  return {
    head,
    read: async () => (await reader?.read())?.value,
    cancel: () => controller.abort(),
    fateAfter: () => 'sent',
  };
}

/** @param {number} bytes */
function randomHex(bytes) {
  const random = crypto.getRandomValues(new Uint8Array(bytes));
  return Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

export class Client extends BaseClient {
  /**
   * @param {string | readonly string[]} servers
   * @param {import('./index.js').ClientOptions} options
   */
  constructor(servers = '', options = {}) {
    if (options.tls && options.tls !== true) throw new TypeError('a browser uses its own certificates');
    super(servers, options, {
      serverAt: (address, url) => ({
        address,
        send: (request) => send(url, request, options.credentials),
        hasFailed() {},
        close() {},
      }),
      randomHex,
      hasTls: options.tls === true,
      page: globalThis.location?.href,
      holder: globalThis.location?.host ?? 'browser',
      concurrency: 16,
      hint: 'does the server have --api-origin, and does the browser trust its certificate?',
    });
  }
}
