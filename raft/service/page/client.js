// The way of a client's latest request, and how long each write has taken.
import { keepHeight, set, setText, svg } from './elements.js';
import { newestFirst } from './model.js';
import { ASIDE, fullName, milliseconds, nameOf, plural, setting } from './words.js';

const STRIP = { left: 48, top: 8, base: 98, spanMin: 1000, spanMax: 30_000 };
const DECADES = ['1 ms', '10 ms', '100 ms', '1 s', '10 s'];

// Who gets a request, and what it does with it.
export function wayOf(cluster, { server, leader, writes, failed }) {
  const asked = cluster.servers.get(server);
  if (!asked) return 'The cluster';
  if (failed) return fullName(asked);
  if (leader === server) return `${fullName(asked)}, the leader`;
  if (!leader) return `${fullName(asked)}, which knows no leader`;
  return `${fullName(asked)}, which ${writes ? 'forwards it to' : 'first checks with'} ${nameOf(cluster, leader)}`;
}

export class ClientPanel {
  constructor(box, changed) {
    this.box = box;
    [this.sends, this.way, this.answer] = box.querySelectorAll('dd');
    keepHeight(this.sends.parentNode);
    this.summary = box.querySelector('.hint');
    this.drawing = box.querySelector('svg');
    this.grid = svg('path', { class: 'grid' });
    this.bars = { done: svg('path', { class: 'done' }), failed: svg('path', { class: 'failed' }), fault: svg('path', { class: 'fault' }) };
    this.drawing.append(this.grid, ...Object.values(this.bars),
      ...DECADES.map((text, i) => svg('text', { x: STRIP.left - 5, y: heightOf(10 ** i) + 4, 'text-anchor': 'end' }, text)));
    new ResizeObserver(([{ contentRect }]) => {
      this.width = contentRect.width;
      this.seen = null;
      set(this.grid, 'd', DECADES.map((_, i) => `M${STRIP.left} ${heightOf(10 ** i)}H${this.width}`).join(''));
      changed();
    }).observe(this.drawing);
  }

  // Returns whether something is left to draw.
  draw(cluster, now) {
    const { request } = cluster;
    if (request === this.seen || !this.width) return false;
    if (now - this.drawn < 250) return true;
    this.seen = request;
    this.drawn = now;
    setText(this.sends, request ? request.text : 'Nothing yet');
    setText(this.way, request ? wayOf(cluster, request) : '–');
    setText(this.answer, !request ? '–' : request.answer === undefined ? 'None yet'
      : `after ${milliseconds(request.elapsed)} ms: ${request.answer === 'null' ? 'done' : request.answer}`);
    set(this.box, 'class', !cluster.writes && 'unused');
    this.drawStrip(cluster);
    return false;
  }

  // A bar is as wide as its write has waited.
  drawStrip({ writes, notes }) {
    const recent = (items) => {
      const found = [];
      for (const item of newestFirst(writes && items)) {
        if (item.t < writes.t - STRIP.spanMax) break;
        found.push(item);
      }
      return found;
    };
    const shown = recent(writes);
    const begin = Math.min(...shown.map(({ t, elapsed }) => t - elapsed));
    const span = Math.max(STRIP.spanMin, writes?.t - begin);
    const x = (time) => (STRIP.left + 4 + (this.width - STRIP.left - 12) * (time - begin) / span).toFixed(1);
    const bar = ({ t, elapsed }) => `M${x(t - elapsed)} ${STRIP.base}V${heightOf(elapsed)}H${x(t)}h${shown.length < 50 ? 4 : 1.2}V${STRIP.base}z`;
    set(this.bars.done, 'd', shown.filter(({ failed }) => !failed).map(bar).join(''));
    set(this.bars.failed, 'd', shown.filter(({ failed }) => failed).map(bar).join(''));
    const faults = recent(notes).filter(({ about, t, text }) => about === 'fault' && !ASIDE.test(text) && t >= begin && t <= begin + span);
    set(this.bars.fault, 'd', faults.map(({ t }) => `M${x(t)} ${STRIP.base + 2}l4 7h-8z`).join(''));
    const times = shown.map(({ elapsed }) => elapsed).sort((a, b) => a - b);
    const failed = shown.filter((write) => write.failed).length;
    setText(this.summary, !writes ? 'Each write gets a bar: how long its client has waited.'
      : `A bar for each wait. ${plural(shown.length, 'write')} in ${setting(Math.ceil(span / 1000))} s${failed ? `, ${failed} unconfirmed (red)` : ''}: ` +
        `median ${milliseconds(times[(times.length - 1) >> 1])} ms, slowest ${milliseconds(times.at(-1))} ms.${faults.length ? ' ▲ a fault, or its end' : ''}`);
  }
}

function heightOf(ms) {
  const decades = Math.log10(Math.min(Math.max(ms, 0.15), 10_000)) + 1;
  return Math.round(STRIP.base - (STRIP.base - STRIP.top) * decades / DECADES.length);
}
