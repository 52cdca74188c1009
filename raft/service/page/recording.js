// A recorded run. Any moment of it can be shown at once, however long it is.
import { Cluster } from './model.js';

// Copies of the cluster are kept at this distance, in records. To show a moment, we apply the
// records since the last copy before it.
const DISTANCE = 1000;

// The last line is incomplete if the recorded process died.
export function parseRecords(text) {
  const records = [];
  for (let start = 0; start < text.length;) {
    let end = text.indexOf('\n', start);
    if (end < 0) end = text.length;
    const line = text.slice(start, end).trim();
    start = end + 1;
    if (!line) continue;
    try {
      records.push(JSON.parse(line));
    } catch {
      if (start < text.length) console.warn(`skipped a record that is not valid JSON: ${line}`);
    }
  }
  return records;
}

// Live servers have no sentences about their logs.
function isStep({ is, id, last, applied }, { about, servers }) {
  const before = is === 'server' && servers.get(id);
  return ['note', 'violation', 'end'].includes(is) || (about.sampled && (is === 'client' || last > before?.last || applied > before?.applied));
}

export class Recording {
  constructor(records) {
    this.records = records;
    this.times = new Float64Array(records.length);
    this.copies = [];
    this.marks = [];  // faults, elections and violations
    this.steps = [];  // the indexes of records that are worth a stop
    this.readAll();
    this.beginning = this.times[0] ?? 0;  // not 0 if the run was too long for the page
    this.duration = this.times.at(-1) ?? 0;
  }

  // The cluster after the first `count` records.
  after(count) {
    const copy = Math.min(Math.floor(count / DISTANCE), this.copies.length - 1);
    const cluster = this.copies[copy].copy();
    for (let i = copy * DISTANCE; i < count; i++) cluster.apply(this.records[i]);
    return cluster;
  }

  // How many records there are up to this time.
  countAt(time) {
    let [low, high] = [0, this.times.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.times[middle] <= time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  // How many records there are up to the next step, or the one before; undefined if there is none.
  stepAfter(count) {
    const next = this.steps.find((index) => index >= count);
    return next === undefined ? undefined : next + 1;
  }

  stepBefore(count) {
    const last = this.steps.findLast((index) => index + 1 < count);
    return last === undefined ? undefined : last + 1;
  }

  readAll() {
    const cluster = new Cluster();
    let time = 0;
    this.records.forEach((record, index) => {
      if (index % DISTANCE === 0) this.copies.push(cluster.copy());
      time = Math.max(time, record.t ?? 0);
      this.times[index] = time;
      this.addMark(record, cluster, time);
      // A step includes the changes that its sentence is about. A recording may begin with older sentences.
      const continues = this.steps.at(-1) === index - 1 && this.times[index - 1] === time;
      if (continues && ['server', 'link'].includes(record.is)) this.steps[this.steps.length - 1] = index;
      else if (isStep(record, cluster) && !(record.t < this.times[0])) this.steps.push(index);
      cluster.apply(record);
    });
    if (this.copies.length === 0) this.copies.push(cluster);
  }

  addMark(record, before, time) {
    if (record.t < this.times[0]) return;
    const was = before.servers.get(record.id)?.role;
    if (record.is === 'violation') this.marks.push({ kind: 'violation', time });
    else if (record.about === 'fault') this.marks.push({ kind: 'fault', time });
    else if (record.role === 'leader' && was !== 'leader') this.marks.push({ kind: 'election', time });
  }
}
