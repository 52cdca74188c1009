// How a call can fail. index.d.ts has the contracts.

export class CoracleError extends Error {
  /** @type {boolean | undefined} */
  applied = false;

  /**
   * @param {string} message
   * @param {{ code?: string, status?: number, cause?: unknown }} [details]
   */
  constructor(message, { code = '', status = 0, cause } = {}) {
    super(message, cause === undefined ? {} : { cause });
    this.code = code;
    this.status = status;
  }
}

export class Refused extends CoracleError {
  name = 'Refused';
}

export class Unavailable extends CoracleError {
  name = 'Unavailable';
}

export class OutcomeUnknown extends CoracleError {
  name = 'OutcomeUnknown';
  applied = undefined;
}

export class ReplyLost extends CoracleError {
  name = 'ReplyLost';
  applied = true;
}

export class WatchExpired extends CoracleError {
  name = 'WatchExpired';
}

export class LockTaken extends CoracleError {
  name = 'LockTaken';
}

export class LockLost extends CoracleError {
  name = 'LockLost';
  applied = undefined;
}
