// Decides how fast time passes on the page, and which messages people see. An election takes a few
// milliseconds: so time stands still while one of its messages is on its way, and passes slowly
// while the others miss their leader.

const FLIGHT_MS = 460;        // what eyes can follow
const MISSING_SPEED = 0.25;
const HASTE_MS = 2000;        // a live page that lags this far behind shows everything twice as fast
const BEHIND_MAX_MS = 6000;   // and from here on it catches up at once
const CALM_MS = 2000;         // and is in a hurry until there were no votes for this long
const QUIET_ROUND_MS = 7000;  // how often a round of heartbeats is shown,
const BUSY_ROUND_MS = 1500;   // and while they carry new entries
const ROUND_LASTS_MS = 150;
const REPEATED_MS = 1200;     // how often the same lost message is shown
const AHEAD_MAX = 200;        // how many records we search for messages that fly at the same time

const VOTING = new Set(['pre_vote', 'pre_vote_reply', 'request_vote', 'request_vote_reply',
  'timeout_now']);

export class Pace {
  constructor(flights) {
    this.flights = flights;
    this.speed = 1;
    this.clear(0);
  }

  // Goes to another moment.
  clear(time) {
    this.time = time;
    this.waiting = false;       // whether the page shows an earlier moment than it was asked for
    this.landings = new Map();  // when each message that was launched but not applied lands
    this.announced = new Map(); // the last term in which a leader won this follower
    this.shown = new Map();     // when each kind of message between two servers was last shown
    this.lastVote = -Infinity;
    this.roundStart = -Infinity;
    this.flights.clear();
  }

  // Passes as much time as possible until `until`, and applies records[from], ... up to but not
  // including records[to]. Returns the index of the next record.
  advance(cluster, records, from, to, until, now) {
    this.haste = Math.max(1, this.speed, 1 + (until - this.time) / HASTE_MS);
    this.slowTime = Math.min(now - (this.lastFrame ?? now), 100) *
      Math.min(this.speed, MISSING_SPEED * this.haste);
    this.lastFrame = now;
    this.hurries = this.speed > 4 || until - this.time > BEHIND_MAX_MS ||
      (this.hurries && now - this.lastVote < CALM_MS);
    let next = from;
    while (next < to && this.reach(cluster, records, next, to, now)) cluster.apply(records[next++]);
    this.waiting = next < to || !this.pass(cluster, until);
    return next;
  }

  // Applies the same records at once, and shows the messages among them that decided something.
  skip(cluster, records, from, to, now) {
    this.clear(this.time);
    for (let i = from; i < to; i++) {
      if (records[i].is === 'message' && this.decides(cluster, records[i])) {
        this.flights.launch(cluster, records[i], now, 2 * FLIGHT_MS);
      }
      cluster.apply(records[i]);
    }
  }

  // Whether this record's time has come, and the message that it stands for has landed.
  reach(cluster, records, next, to, now) {
    const record = records[next];
    if (!this.pass(cluster, record.t)) return false;
    if (record.is !== 'message') return true;
    if (VOTING.has(record.kind) && !record.lost) this.lastVote = now;
    if (!this.landings.has(record)) {
      if (this.hurries || !this.decides(cluster, record)) {
        this.sample(cluster, record, now);
        return true;
      }
      this.launch(cluster, record, now);
    }
    for (let i = next + 1; i < Math.min(to, next + AHEAD_MAX); i++) {
      if (flyTogether(record, records[i]) && this.decides(cluster, records[i])) {
        this.launch(cluster, records[i], now);
      }
    }
    if (this.landings.get(record) > now && !this.hurries) return false;
    return this.landings.delete(record);
  }

  // Votes, and the first message by which a new leader wins a follower.
  decides(cluster, { kind, from, to, lost }) {
    if (lost) return false;
    if (VOTING.has(kind)) return true;
    const [sender, receiver] = [cluster.servers.get(from), cluster.servers.get(to)];
    return kind === 'append_entries' && sender?.role === 'leader' && sender.state === 'up' &&
      receiver?.state === 'up' && receiver.leader !== from &&
      this.announced.get(`${from} ${to}`) !== sender.term;
  }

  // Passes time until `time`, slowly while a leader is missed. Returns whether it got there.
  pass(cluster, time) {
    const slowFrom = this.hurries ? Infinity : cluster.missedSince();
    if (time <= slowFrom || time <= this.time) {
      this.time = Math.max(this.time, time);
      return true;
    }
    const start = Math.max(this.time, slowFrom);
    const step = Math.min(time - start, this.slowTime);
    this.slowTime -= step;
    this.time = start + step;
    return this.time >= time;
  }

  launch(cluster, record, now) {
    if (this.landings.has(record)) return;
    const { kind, from, to } = record;
    if (kind === 'append_entries') this.announced.set(`${from} ${to}`, cluster.servers.get(from).term);
    const lasts = FLIGHT_MS / this.haste;
    this.landings.set(record, now + lasts);
    this.flights.launch(cluster, record, now, lasts);
  }

  // Of the messages that decide nothing, a few are shown.
  sample(cluster, record, now) {
    const { kind, from, to, entries } = record;
    const lost = record.lost || cluster.servers.get(to)?.state !== 'up';
    // A demo learns only after seconds that such a request was lost.
    if (lost && kind.endsWith('vote') && cluster.servers.get(from)?.role === 'leader') return;
    const key = `${kind} ${from} ${to}`;
    const last = this.shown.get(key) ?? -Infinity;
    let start = now;
    if (lost || VOTING.has(kind) || kind === 'propose') {
      if (now - last < REPEATED_MS) return;
    } else if (kind === 'append_entries') {
      if (now - this.roundStart > (entries ? BUSY_ROUND_MS : QUIET_ROUND_MS)) this.roundStart = now;
      if (now - this.roundStart > ROUND_LASTS_MS || last >= this.roundStart) return;
    } else if (kind === 'append_entries_reply') {
      // Only the answer to a message that was shown, once that has landed.
      const asked = this.shown.get(`append_entries ${to} ${from}`) ?? -Infinity;
      if (asked < this.roundStart || last >= this.roundStart) return;
      start = Math.max(now, asked + FLIGHT_MS);
    } else {
      return;
    }
    this.shown.set(key, now);
    this.flights.launch(cluster, { ...record, lost }, start, FLIGHT_MS);
  }
}

// What was sent before the first message arrives is on its way at the same time. Servers that only
// count their messages do not know when they were sent.
function flyTogether(first, other) {
  if (other.is !== 'message') return false;
  if (other.sent === undefined) return first.sent === undefined && other.kind === first.kind;
  return other.sent < first.t;
}
