// The result of `measure`: a table, and the distribution of each of its rows.
import { html, setText, show, svg } from './elements.js';
import { MARGIN, stackedDots, timeAxis } from './latency.js';
import { count, milliseconds } from './words.js';

const LANE = 54;  // the height of one distribution

export function showMeasured(box, { series, pauses, sentences }) {
  show(box, true);
  box.querySelector('tbody').append(...series.map((row) => html('tr', {}, html('th', { scope: 'row' }, row.name),
    html('td', {}, count(row.count)), ...[row.p50, row.p90, row.p99, row.max].map((ms) => html('td', {}, milliseconds(ms))))));
  setText(box.querySelector('#paused'), pauses.length > 0 ? 'Writes paused:' : 'Writes did not pause.');
  box.querySelector('#pauses').append(...pauses.map((text) => html('li', {}, text)));
  box.lastElementChild.append(...sentences.map((text) => html('p', {}, text)));
  const drawing = box.querySelector('svg');
  const bottom = MARGIN.top + series.length * LANE;
  drawing.style.height = `${bottom + MARGIN.bottom}px`;
  const times = series.flatMap((row) => row.times);
  new ResizeObserver(([{ contentRect }]) => {
    const { x, parts } = timeAxis(Math.max(0.01, Math.min(1, ...times)), Math.max(10, ...times), contentRect.width, bottom);
    const lanes = series.flatMap((row, i) => {
      const [top, base] = [MARGIN.top + i * LANE, MARGIN.top + (i + 1) * LANE];
      return [svg('line', { x1: 0, x2: contentRect.width, y1: base, y2: base, class: 'grid' }),
        ...stackedDots([{ id: 'measured', times: row.times }], x, top + 20, base), svg('text', { x: 0, y: top + 15 }, row.name)];
    });
    drawing.replaceChildren(...parts, ...lanes);
  }).observe(drawing);
}
