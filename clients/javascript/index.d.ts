// Calls any Coracle service over its HTTP API. All times are in milliseconds.
//
// In replies and events, an integer beyond 2^53 is a bigint. A request may have a bigint anywhere.

export interface ClientOptions {
  /**
   * Only in Node.js: a folder with ca.crt, and with tls.crt and tls.key unless there is a token. By
   * default, that in CORACLE_TLS; `false` ignores the variable. An object has options of
   * `tls.connect()`.
   */
  tls?: string | boolean | object;
  /** A bearer token, or a function that returns the current token. */
  token?: string | (() => string | Promise<string>);
  /** The time for a call with all its attempts: 10 s. */
  timeout?: number;
  /** After this much silence, the next server is asked, with twice the patience: 1 s. */
  attemptTimeout?: number;
  /** Beyond so many calls in progress, further calls wait: 64, and in a browser 16. */
  concurrency?: number;
  /** Only in browsers: as for `fetch()`. A client certificate for another origin needs `include`. */
  credentials?: 'include' | 'omit' | 'same-origin';
}

export interface Limits {
  /** Replaces the client's timeout. */
  timeout?: number;
  /** Rejects the call with its reason. A command may then be applied, or not. */
  signal?: AbortSignal;
}

export interface CallOptions extends Limits {
  /** Replaces the random idempotency key, so that a later call can repeat this one. */
  key?: string;
  /** The command goes without a key, and may be applied several times. */
  repeatable?: boolean;
}

/** A query is linearizable, unless it is `local` or has a bound. */
export interface QueryOptions extends Limits {
  local?: boolean;
  maxAge?: number;
  /** What a local read must include: by default this client's position, and with '' nothing. */
  minPosition?: string;
}

export interface Reading<Reply> {
  value: Reply;
  /** To watch from the state that was read. */
  position: string;
  /** Of a local read, if it is known. */
  age: number | undefined;
}

export interface WatchOptions {
  /** Only keys that begin with this. */
  prefix?: string;
  /** The position of a reading or of an event; by default, from now on. */
  after?: string;
  /** Ends the iteration with its reason. */
  signal?: AbortSignal;
}

export interface WatchEvent<Value> {
  /** An object if the key is not UTF-8. */
  key: string | { base64: string };
  value: Value;
  /** To continue after this event. */
  position: string;
}

/**
 * Waits through any outage. Throws WatchExpired if no server has the next events, and Refused if
 * the servers no longer allow it. Leaving a `for await` loop closes it.
 */
export interface Watch<Value> extends AsyncIterable<WatchEvent<Value>> {
  /** After the last event that it has returned. It also advances while nothing matches. */
  readonly position: string;
  /** Ends the iteration. */
  close(): void;
}

export interface LockOptions {
  /** The lock expires this long after its last renewal: 10 s. */
  ttl?: number;
  /** The work is told so long before the holder's deadline: a quarter of `ttl`. */
  stopTime?: number;
  /** The last attempt is made after this time. By default, it waits forever. */
  wait?: number;
  /** Nobody else gets the lock for this long, even if the work ends. */
  holdAtLeast?: number;
  /** What others see of this holder. In Node.js, by default HOST:PID. */
  holder?: string;
  /** Ends the wait with its reason, or tells the work to stop. */
  signal?: AbortSignal;
}

/** One acquisition of a lock. It asks no server. */
export interface Lease {
  /** The fencing token: above that of each earlier holder. Send it with each effect. */
  readonly token: number | bigint;
  /** The value of the lock's key. */
  readonly value: string;
  /** Is aborted when the work must end within `stopTime`. */
  readonly signal: AbortSignal;
  /** The same by the clock, so also while timers cannot run. That never changes back. */
  mustStop(): boolean;
  /** Whether nobody else can have the lock now. */
  holds(): boolean;
}

/** A client of one service, for any number of calls at once. */
export class Client {
  /**
   * @param servers The addresses of `--api`, as an array or with commas between them: HOST:PORT, or
   * the URL of a proxy. In Node.js, by default those in the environment variable CORACLE_API.
   */
  constructor(servers?: string | readonly string[], options?: ClientOptions);

  /** Includes all that this client has written and read; for another one's `minPosition`. */
  readonly position: string;

  /**
   * Has a command applied exactly once, and returns its reply.
   * @throws Refused, Unavailable, OutcomeUnknown or ReplyLost.
   */
  call<Reply = any>(command: string, fields?: object, options?: CallOptions): Promise<Reply>;

  /**
   * Returns the reply to a query.
   * @throws Refused or Unavailable.
   */
  query<Reply = any>(query: string, fields?: object, options?: QueryOptions): Promise<Reply>;

  /** The same, with the position and the age of the reply. */
  read<Reply = any>(query: string, fields?: object, options?: QueryOptions): Promise<Reading<Reply>>;

  /**
   * Follows the service's events.
   * @throws Refused, Unavailable or WatchExpired.
   */
  watch<Value = any>(options?: WatchOptions): Promise<Watch<Value>>;

  /**
   * Runs `work` once while it holds a lock of the key-value store, and returns its result.
   * @throws Before the work: LockTaken, Unavailable or Refused. LockLost if the work had to stop,
   * with what the work has thrown as its `cause`; otherwise what the work throws.
   */
  lock<Result>(name: string, work: (lease: Lease) => Result | Promise<Result>,
    options?: LockOptions): Promise<Result>;

  /** Closes the idle connections. They do not keep a process from ending. */
  close(): void;
}

export class CoracleError extends Error {
  /** Whether the command was applied; undefined if it may have been. */
  readonly applied: boolean | undefined;
  /** Those of the answer that explains it, or '' and 0 without one. */
  readonly code: string;
  readonly status: number;
}

/** The service or a server has said no. The command was not applied. */
export class Refused extends CoracleError {}
/** No server could do it in time. The command was not applied, and never will be. */
export class Unavailable extends CoracleError {}
/** The command may have been applied, wholly or in part, or may still be. */
export class OutcomeUnknown extends CoracleError {}
/** The command was applied, but its reply is too large, or is no longer kept. */
export class ReplyLost extends CoracleError {}
/** The next events are gone, as after a restore: read the state again, and watch from there. */
export class WatchExpired extends CoracleError {}
/** Somebody else still had the lock when the wait ended. */
export class LockTaken extends CoracleError {}
/** The work had to stop, because its lease was in danger or lost. */
export class LockLost extends CoracleError {}
