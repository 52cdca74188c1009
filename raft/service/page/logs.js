// The end of each server's log, as a strip that is colored by term.
import { keep, set, svg } from './elements.js';
import { count, fullName, shortName } from './words.js';

const STRIPS = { left: 30, top: 22, bottom: 24, distance: 28, height: 18 };
const COLORS = 5;  // they repeat

// The cells of a strip: [index, term] for each entry from `from` to `to`.
export function cellsOf(log, last, from, to) {
  const cells = [];
  log.forEach(([first, term], i) => {
    const end = Math.min(to, i + 1 < log.length ? log[i + 1][0] - 1 : last);
    for (let index = Math.max(from, first); index <= end; index++) cells.push([index, term]);
  });
  return cells;
}

// How many entries a strip shows: more than usual if that makes the end of every log visible.
export function cellsFor(width, behind) {
  const usual = Math.max(8, Math.min(40, Math.floor(width / 17)));
  const needed = behind + 5;
  return needed > usual && needed <= width / 7 ? needed : usual;
}

export class Logs {
  constructor(drawing) {
    this.drawing = drawing;
    this.rows = new Map();
    this.marks = drawing.appendChild(svg('g'));
    new ResizeObserver(() => { this.width = drawing.clientWidth; this.seen = undefined; }).observe(drawing);
  }

  // At most four times a second: nobody reads faster, and under load every write changes all strips.
  // Returns whether something is left to draw.
  draw(cluster, now) {
    const members = cluster.members();
    const seen = members.map((server) => `${server.id} ${server.state} ${server.last} ${server.commit} ` +
      `${server.snapshot} ${server.log.at(-1)}`).join();
    if (seen === this.seen || !this.width) return false;
    if (now - this.drawn < 250) return true;
    this.seen = seen;
    this.drawn = now;
    const ends = members.map((server) => server.last);
    const cells = cellsFor(this.width - STRIPS.left, Math.max(...ends) - Math.min(...ends));
    const last = Math.max(cells, ...ends);
    const from = last - cells + 1;
    const x = (index) => STRIPS.left + (index - from) * (this.width - STRIPS.left) / cells;
    set(this.drawing, 'height', STRIPS.top + members.length * STRIPS.distance + STRIPS.bottom);
    keep(this.rows, members.map((server) => server.id), () => this.drawing.appendChild(svg('g')));
    members.forEach((server, i) => this.drawRow(server, STRIPS.top + i * STRIPS.distance, from, last, x));
    this.drawMarks(members, from, last, x);
    return false;
  }

  drawRow(server, y, from, to, x) {
    const row = this.rows.get(server.id);
    const paths = new Map();
    const width = x(from + 1) - x(from) - 2;
    for (const [index, term] of cellsOf(server.log, server.last, from, to)) {
      // What the snapshot includes is no longer needed in the log: these cells are low.
      const low = index <= server.snapshot;
      const key = `t${term % COLORS}${index <= server.commit ? '' : ' uncommitted'}${low ? ' low' : ''}`;
      const cell = `M${x(index).toFixed(1)} ${y + STRIPS.height / 2}h${width.toFixed(1)}`;
      paths.set(key, (paths.get(key) ?? '') + cell);
    }
    set(row, 'class', server.state);
    row.replaceChildren(svg('text', { x: 0, y: y + 14 }, shortName(server)),
      ...[...paths].map(([key, d]) => svg('path', { class: key, d })));
  }

  // Where terms begin in the longest log, and how far the cluster has committed.
  drawMarks(members, from, last, x) {
    const longest = members.reduce((a, b) => (b.last > a.last ? b : a), members[0]);
    const committed = Math.max(0, ...members.map((server) => server.commit));
    const parts = [];
    let [free, before] = [0, 0];
    for (const [index, term] of cellsOf(longest?.log ?? [], last, from, last)) {
      const at = x(index);
      const begins = term !== before;
      before = term;
      const text = `term ${term}`;
      const start = Math.min(at, this.width - text.length * 8);
      if (!begins || start < free) continue;
      parts.push(svg('text', { x: start, y: 13 }, text));
      free = start + text.length * 7 + 8;
    }
    const bottom = STRIPS.top + members.length * STRIPS.distance;
    if (committed >= from) {
      const at = x(committed + 1) - 1;
      parts.push(svg('line', { x1: at, x2: at, y1: STRIPS.top - 4, y2: bottom }),
        svg('text', { x: at, y: bottom + 16, 'text-anchor': at > this.width / 2 ? 'end' : 'start' },
          `committed up to ${count(committed)}`));
    }
    this.marks.replaceChildren(...parts);
    set(this.drawing, 'aria-label', members.map((server) =>
      `${fullName(server)}: ${count(server.last)} entries, ${count(server.commit)} committed`).join('; '));
  }
}
