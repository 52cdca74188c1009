// How long the cluster was without a leader: the last time, and the distribution of all.
import { arrangeChildren, html, keep, set, setText, show, svg } from './elements.js';
import { expectedMean } from './election_model.js';
import { paperFigures, shareWithin } from './paper.js';
import { phasesOf } from './reasons.js';
import { GROUPS, rangeOf, rangesOf, timesOf } from './series.js';
import { summarize } from './statistics.js';
import { milliseconds, reasonOf, setting } from './words.js';

export const MARGIN = { side: 10, top: 26, bottom: 26 };
const SETTING = 85;  // the least height of the dots of one range of timeouts
const DOT = 7;  // the distance between dots

// A logarithmic axis of whole decades that include both times. `x` returns the place of a time.
export function timeAxis(shortest, longest, width, base) {
  const [first, last] = [Math.floor(Math.log10(shortest) + 1e-9), Math.ceil(Math.log10(longest) - 1e-9)];
  const x = (ms) => MARGIN.side + (width - 2 * MARGIN.side) * Math.max(Math.log10(ms) - first, 0) / (last - first);
  const parts = [];
  for (let power = first; power <= last; power++) {
    const at = x(10 ** power);
    const anchor = power === first ? 'start' : power === last ? 'end' : 'middle';
    const text = power < 3 ? `${setting(10 ** power)} ms` : `${10 ** (power - 3)} s`;
    parts.push(svg('line', { x1: at, x2: at, y1: MARGIN.top - 8, y2: base, class: 'grid' }),
      svg('text', { x: at, y: base + 18, 'text-anchor': anchor }, text));
  }
  return { x, parts };
}

// One dot for each time, stacked where they would overlap. A path of many short lines with round
// ends is much faster than many circles.
export function stackedDots(groups, x, top, base, last) {
  const stacks = new Map();
  const dots = groups.flatMap((group) => group.times.map((ms) => {
    const column = Math.round(x(ms) / DOT);
    const row = stacks.get(column) ?? 0;
    stacks.set(column, row + 1);
    return { group: group.id, column, row, ms };
  }));
  const tallest = Math.max(1, ...stacks.values());
  const distance = Math.min(DOT, (base - top) / tallest);
  const draw = ({ column, row }) => `M${column * DOT} ${(base - 4 - row * distance).toFixed(1)}h0`;
  const newest = last && dots.findLast((dot) => dot.ms === last.elapsed);
  const parts = newest ? [svg('path', { class: 'dots newest', d: draw(newest) })] : [];
  return parts.concat(groups.flatMap((group) => {
    const d = dots.filter((dot) => dot.group === group.id).map(draw).join('');
    return d ? [svg('path', { class: `dots ${group.id}`, d }), svg('path', { class: `holes ${group.id}`, d })] : [];
  }));
}

export class Latency {
  constructor(box) {
    this.box = box;
    this.number = box.querySelector('.number');
    this.drawing = box.querySelector('svg');
    this.table = box.querySelector('tbody');
    this.heading = box.querySelector('th');
    this.rows = new Map();
    new ResizeObserver(([{ contentRect }]) => {
      this.size = contentRect;
      this.redraw?.();
    }).observe(this.drawing);
  }

  draw(cluster) {
    const outage = !cluster.leader() && cluster.outage;
    const seen = [cluster.gaps, outage, cluster.commits, cluster.timing, cluster.voters().length, cluster.about.remembered && cluster.line];
    if (this.seen?.every((value, i) => value === seen[i])) return;
    this.seen = seen;
    // A replay of accounts explains a leader change before it has ended.
    const isEarlier = cluster.about.remembered && cluster.gaps?.line !== cluster.line;
    const last = isEarlier ? undefined : cluster.gaps;
    this.drawLast(cluster, outage || last);
    const settings = rangesOf(cluster).map((range) => ({ range, label: `Timeouts ${range.replace('-', '–')} ms`,
      groups: GROUPS.map((group) => ({ ...group, title: (cluster.about.accounts && group.told) || group.title,
        times: timesOf(cluster, group, range) })) }));
    const paper = paperFigures(rangeOf(cluster.timing));
    const model = expectedMean(cluster.timing, cluster.voters().length);
    this.drawTable(settings, paper, model);
    this.drawing.style.setProperty('--height', `${170 + (settings.length - 1) * SETTING}px`);
    this.redraw = () => this.drawDistribution(settings, paper, model, last);
    this.redraw();
  }

  drawLast(cluster, gap) {
    const [value, unit, reason] = this.number.children;
    const isTimed = gap?.elapsed !== undefined;
    const none = cluster.about.remembered ? 'This leader change has no time so far.' : 'No leader has been lost yet.';
    setText(value, isTimed ? milliseconds(gap.elapsed) : '');
    setText(unit, isTimed ? 'ms' : !gap ? '' : gap.is === 'outage' ? 'No leader yet' : 'An unknown time');
    setText(reason, gap ? reasonOf(cluster, gap) : none);
    const why = this.box.querySelector('#why');
    show(why, gap?.date !== undefined);
    setText(why, gap?.date === undefined ? '' : `${new Date(gap.date).toLocaleString()}: ${gap.why}`);
    const phases = phasesOf({ gaps: gap, commits: cluster.commits });
    const box = this.box.querySelector('#phases');
    setText(box.firstChild, gap?.why ? 'That is until the first commit, by the new leader\'s clock:' : 'That is until all follow. Until the first commit:');
    show(box, phases.length > 0);
    box.lastChild.replaceChildren(...phases.map(([name, ms]) => html('li', {}, `${name} ${ms === undefined ? 'not yet' : `${milliseconds(ms)} ms`}`)));
    box.children[1].replaceChildren(...phases.map(() => html('i')));
    phases.forEach(([, ms = 0], i) => { box.children[1].children[i].style.flexGrow = 1000 * ms; });
  }

  // The current setting has the head of the table, and each earlier one a row as its heading.
  drawTable([current, ...earlier], paper, model) {
    setText(this.heading, current.label);
    const rowsOf = ({ range, groups }, isCurrent) => groups.filter((group) => group.times.length > 0 || (isCurrent && group.isAlwaysShown))
      .map(({ id, title, times }) => ({ id, range, title, ...(times.length ? summarize(times) : { count: 0 }) }));
    const rows = rowsOf(current, true);
    if (paper) rows.push({ ...paper, id: 'paper', title: 'Raft paper' });
    if (Number.isFinite(model)) rows.push({ id: 'model', title: 'Calculated', mean: model });
    for (const each of earlier) rows.push({ id: 'setting', range: each.range, title: each.label }, ...rowsOf(each, false));
    const keyOf = ({ id, range }) => `${id} ${range}`;
    keep(this.rows, rows.map(keyOf), () => html('tr', {}, html('th', { scope: 'row' }), html('td'), html('td'), html('td'), html('td')));
    arrangeChildren(this.table, rows.map((row) => this.rows.get(keyOf(row))));
    for (const { id, range, title, count = '', p50, p99, mean } of rows) {
      const row = this.rows.get(keyOf({ id, range }));
      set(row, 'data-series', id);
      set(row, 'data-timeouts', range);
      const cells = [title, count, ...[p50, p99, mean].map((ms) => (ms === undefined ? '' : milliseconds(ms)))];
      cells.forEach((text, i) => setText(row.children[i], String(text)));
    }
  }

  // One lane for each setting, on the same axis; the current one is at the top.
  drawDistribution(settings, paper, model, last) {
    const { width, height } = this.size ?? {};
    if (!width) return;
    const bottom = height - MARGIN.bottom;
    const times = settings.flatMap(({ groups }) => groups.flatMap((group) => group.times));
    const { x, parts } = timeAxis(1, Math.max(1000, ...times), width, bottom);
    const lane = (bottom - MARGIN.top) / settings.length;
    if (paper) parts.push(...this.paper(paper, x, MARGIN.top + lane));
    if (Number.isFinite(model)) parts.push(...this.model(model, x, MARGIN.top + lane));
    settings.forEach(({ range, label, groups }, i) => {
      const [top, base] = [MARGIN.top + i * lane, MARGIN.top + (i + 1) * lane];
      const labels = settings.length === 1 ? []
        : [svg('line', { x1: 0, x2: width, y1: base, y2: base, class: 'grid' }), svg('text', { x: MARGIN.side, y: top + 14 }, label)];
      const newest = (last?.timeouts ?? settings[0].range) === range ? last : undefined;
      parts.push(svg('g', { 'data-timeouts': range }, ...labels, ...stackedDots(groups, x, top + (labels.length ? 20 : 0), base, newest)));
    });
    this.drawing.replaceChildren(...parts);
  }

  // The paper's distribution as a curve. We know nine points of it, so it is smoothed.
  paper({ points }, x, base) {
    const step = 0.02;  // in decades
    const density = [];
    for (let power = 0; power <= 6; power += step) {
      density.push(shareWithin(points, 10 ** (power + 4 * step)) - shareWithin(points, 10 ** (power - 4 * step)));
    }
    const smooth = density.map((_, i) => [-3, -2, -1, 0, 1, 2, 3]
      .reduce((sum, offset) => sum + (density[i + offset] ?? 0), 0) / 7);
    const scale = (base - MARGIN.top) * 0.62 / Math.max(...smooth);
    const curve = smooth.map((value, i) => [x(10 ** (i * step)), base - value * scale, value])
      .filter(([, , value]) => value > 0.002);
    const path = curve.map(([px, py]) => `${px.toFixed(1)} ${py.toFixed(1)}`).join('L');
    const [first, end] = [curve[0][0], curve.at(-1)[0]];
    return [svg('path', { class: 'paper', d: `M${first} ${base}L${path}L${end} ${base}Z` }),
      svg('text', { x: (first + end) / 2, y: MARGIN.top - 12, 'text-anchor': 'middle' }, 'Raft paper, Figure 16')];
  }

  model(mean, x, base) {
    return [svg('path', { class: 'model', d: `M${x(mean)} ${base}V${MARGIN.top}` })];
  }
}
