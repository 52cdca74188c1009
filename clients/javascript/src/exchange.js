// One request to one server, with a limit on its silence.
import { at, now, onAbort } from './time.js';

/**
 * @typedef {{ path: string, headers: Record<string, string>, body?: string }} Request
 *   It is a GET if it has no body.
 * @typedef {{ status: number, header(name: string): string }} Head
 * @typedef {object} Wire What a platform does for a request.
 * @property {Promise<Head>} head
 * @property {() => Promise<Uint8Array | undefined>} read Returns nothing at the end of the body.
 * @property {() => void} cancel Rejects what is pending.
 * @property {(error: unknown) => 'unsent' | 'distrusted' | 'sent'} fateAfter
 *
 * @typedef {object} Server
 * @property {string} address
 * @property {(request: Request) => Wire} send
 * @property {(hasAnswered: boolean) => void} hasFailed
 * @property {() => void} close
 */

/** The exchange has ended without a whole answer. */
export class Broken extends Error {
  /**
   * @param {string} message
   * @param {ReturnType<Wire['fateAfter']>} [fate]
   */
  constructor(message, fate = 'sent', isSilent = false) {
    super(message);
    this.fate = fate;
    this.isSilent = isSilent;
  }
}

export class Exchange {
  #wire;
  #signal;
  #decoder = new TextDecoder();

  /**
   * @param {Server} server
   * @param {Request} request
   * @param {AbortSignal} [signal]
   */
  constructor(server, request, signal) {
    this.server = server;
    this.#wire = server.send(request);
    this.#signal = signal;
  }

  /**
   * @param {number} patience
   * @param {number} deadline
   */
  head(patience, deadline) {
    return this.#within(this.#wire.head, patience, deadline);
  }

  /**
   * @param {number} patience
   * @param {number} deadline
   * @returns {Promise<string | undefined>} the next part of the body; nothing at its end
   */
  async read(patience, deadline) {
    const bytes = await this.#within(this.#wire.read(), patience, deadline);
    return bytes && this.#decoder.decode(bytes, { stream: true });
  }

  /**
   * @param {number} patience
   * @param {number} deadline
   */
  async rest(patience, deadline) {
    let text = '';
    for (let part; (part = await this.read(patience, deadline)) !== undefined;) text += part;
    return text;
  }

  cancel() {
    this.#wire.cancel();
  }

  /**
   * @template T
   * @param {Promise<T>} step
   * @param {number} patience
   * @param {number} deadline
   * @returns {Promise<T>}
   */
  async #within(step, patience, deadline) {
    let isSilent = false;
    const cancelTimer = at(Math.min(now() + patience, deadline), () => {
      isSilent = true;
      this.cancel();
    });
    const ignoreSignal = onAbort(this.#signal, () => this.cancel());
    try {
      return await step;
    } catch (error) {
      this.cancel();
      this.#signal?.throwIfAborted();
      const { message, code } = /** @type {Error & { code?: string }} */ (error);
      const why = isSilent ? 'timed out' : message || String(code);
      throw new Broken(why.trim(), this.#wire.fateAfter(error), isSilent);
    } finally {
      cancelTimer();
      ignoreSignal();
    }
  }
}
