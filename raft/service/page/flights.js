// Messages on their way between two servers.
import { html, set, setText } from './elements.js';

// What the messages of an election say, in words that need no paper.
function words({ kind, granted }) {
  switch (kind) {
    case 'pre_vote': return 'could I win?';
    case 'pre_vote_reply': return granted ? 'yes' : 'no';
    case 'request_vote': return 'vote for me';
    case 'request_vote_reply': return granted ? 'my vote' : 'no';
    case 'timeout_now': return 'take over';
    case 'propose': return 'forwards';
    default: return '';
  }
}

function look(record, announces) {
  if (announces) return 'lead';
  if (record.kind === 'propose') return 'forward';
  if (record.kind === 'append_entries') return record.entries ? 'entries' : 'beat';
  if (record.kind === 'append_entries_reply') return 'reply';
  return record.kind.endsWith('reply') && !record.granted ? 'vote refused' : 'vote';
}

const FLIGHTS_MAX = 80;
const FADE = 0.15;  // the share of a flight in which it appears, and disappears

export class Flights {
  constructor(layer) {
    this.layer = layer;
    this.flights = [];
    this.spare = [];  // elements for the next flights
    this.still = matchMedia('(prefers-reduced-motion: reduce)');
  }

  clear() {
    for (const flight of this.flights) this.land(flight);
    this.flights = [];
  }

  launch(cluster, record, start, lasts) {
    if (this.flights.length >= FLIGHTS_MAX) return;
    const announces = record.kind === 'append_entries' && !record.lost &&
      cluster.servers.get(record.to)?.leader !== record.from;
    const element = this.spare.pop() ?? this.layer.appendChild(html('span'));
    set(element, 'class', `flight ${look(record, announces)}${record.lost ? ' lost' : ''}`);
    setText(element, announces ? 'I lead' : words(record));
    element.style.opacity = 0;
    const { from, to, lost } = record;
    this.flights.push({ from, to, lost, start, lasts, element, half: element.textContent.length * 3.6 + 9 });
  }

  // Returns whether something is still on its way.
  draw({ places, radius }, now) {
    this.radius = radius;
    this.taken = [...places.values()].map((place) => ({ ...place, half: radius - 4, high: radius - 4 }));
    this.flights = this.flights.filter((flight) => {
      const share = (now - flight.start) / flight.lasts;
      const [from, to] = [places.get(flight.from), places.get(flight.to)];
      if (share >= 1 || !from || !to) return this.land(flight);
      if (share >= 0) this.move(flight, from, to, share);
      return true;
    });
    return this.flights.length > 0;
  }

  land({ element }) {
    element.style.opacity = 0;
    this.spare.push(element);
    return false;
  }

  move({ element, lost, half }, from, to, share) {
    // A lost message gets halfway. Messages that may not move appear near their receiver.
    const way = this.still.matches ? 0.65 : share * share * (3 - 2 * share);
    const [dx, dy] = [to.x - from.x, to.y - from.y];
    const edge = Math.min(0.4, (this.radius + 12) / Math.hypot(dx, dy));
    const reached = edge + (1 - 2 * edge) * (lost ? way * 0.55 : way);
    const x = from.x + dx * reached;
    const y = from.y + dy * reached;
    // Words that would cover others, or a server, become a dot.
    if (element.textContent) {
      const covers = this.taken.some((other) => Math.abs(other.x - x) < other.half + half && Math.abs(other.y - y) < other.high + 10);
      element.classList.toggle('small', covers);
      if (!covers) this.taken.push({ x, y, half, high: 10 });
    }
    element.style.transform = `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px) translate(-50%, -50%)`;
    element.style.opacity = Math.min(1, share / FADE, (1 - share) / (lost ? 0.5 : FADE)).toFixed(2);
  }
}
