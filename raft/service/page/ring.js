// The servers on a ring, with their links, and an arc for what is left of each election timeout.
import { html, keep, set, setText, svg } from './elements.js';
import { knownVote, missesLeaderSince } from './model.js';
import { fullName, shortName } from './words.js';

const ROLES = { 'pre-candidate': 'asks around', candidate: 'wants votes', leader: 'leader' };

export function roleOf(cluster, server) {
  if (server.state !== 'up') return server.state;
  if (server.role !== 'follower') return ROLES[server.role] ?? server.role;
  const leader = cluster.servers.get(server.leader);
  return leader ? `follows ${shortName(leader)}` : 'waits';
}

function voteOf(cluster, server, separator) {
  if (server.state === 'unknown') return '';
  if (cluster.isReplica(server)) return 'read replica';
  const vote = cluster.servers.get(knownVote(server));
  if (!vote || !separator) return `term ${server.term}`;
  return `term ${server.term}${separator}voted ${shortName(vote)}`;
}

// The place of server `i` of `count`, so that all of them together fill the box.
function spot(i, count, box) {
  const circle = Array.from({ length: count }, (_, k) => {
    const angle = 2 * Math.PI * k / count - (count === 2 ? Math.PI : Math.PI / 2);
    return [Math.cos(angle), Math.sin(angle)];
  });
  const along = (axis) => {
    const values = circle.map((point) => point[axis]);
    const [low, high] = [Math.min(...values), Math.max(...values)];
    return high - low < 0.01 ? 0.5 : (values[i] - low) / (high - low);
  };
  return { x: Math.round(box.left + box.width * along(0)), y: Math.round(box.top + box.height * along(1)) };
}

// Labels stand outside the ring, where no link is.
function sideOf(i, count) {
  if (i === 0 || count === 2) return 'above';
  if (2 * i === count) return 'below';
  return 2 * i < count ? 'right' : 'left';
}

export class Ring {
  // `pick(id)` is called for a server that was clicked, `toggle(a, b)` for a link.
  constructor(box, pick, toggle) {
    this.box = box;
    this.pick = pick;
    this.toggle = toggle;
    this.drawing = box.querySelector('svg');
    this.servers = new Map();
    this.links = new Map();
    this.arcs = new Map();
    this.places = new Map();
    this.size = { width: 0, height: 0 };  // asking for it would force a layout
    new ResizeObserver(([{ contentRect }]) => {
      this.size = contentRect;
      this.arrange();
      this.redraw?.();
    }).observe(box);
  }

  draw(cluster, chosen) {
    this.redraw = () => this.draw(cluster, chosen);
    const members = cluster.members();
    const ids = members.map((server) => server.id);
    if (ids.join() !== this.ids?.join()) this.change(ids, cluster.about.controls);
    this.drawLinks(cluster);
    for (const server of members) this.drawServer(cluster, server, server.id === chosen);
  }

  // Returns whether one of them is running down.
  drawArcs(cluster, time) {
    return this.ids.filter((id) => this.drawArc(cluster, cluster.servers.get(id), time)).length > 0;
  }

  change(ids, controls) {
    this.ids = ids;
    keep(this.servers, ids, (id) => this.box.appendChild(this.makeServer(id)));
    keep(this.arcs, ids, () => this.drawing.appendChild(svg('circle', { class: 'arc', pathLength: 100 })));
    const pairs = ids.flatMap((a) => ids.filter((b) => b > a).map((b) => `${a}-${b}`));
    keep(this.links, pairs, (pair) => this.makeLink(pair, controls));
    this.arrange();
  }

  makeServer(id) {
    const button = html('button', { class: 'server', type: 'button', 'data-server': id },
      html('span', { class: 'unseen' }, 'Server '), html('b'),
      html('span', {}, html('span', { class: 'role' }), html('span', { class: 'vote' })));
    button.addEventListener('click', () => this.pick(id));
    return button;
  }

  // Two halves: the one near a server shows whether messages to it arrive.
  makeLink(pair, controls) {
    const [a, b] = pair.split('-').map(Number);
    const link = svg('g', { class: 'link', 'data-link': pair },
      svg('line', { class: 'target' }), svg('line'), svg('line'), svg('path'));
    if (controls) {
      link.append(svg('title', {}, 'Click to cut or heal this link'));
      link.addEventListener('click', () => this.toggle(a, b));
    }
    this.drawing.prepend(link);
    return link;
  }

  // Everything is drawn in CSS pixels, so text has the same size on every screen.
  arrange() {
    if (!this.ids) return;
    const count = this.ids.length;
    set(this.box, 'class', count > 5 && 'many');
    const { width, height } = this.size;
    this.narrow = width < 440;
    const radius = this.radius = (this.narrow ? 17 : 26) - (count > 7 ? 4 : 0);
    this.box.style.setProperty('--radius', `${radius}px`);
    const top = radius + 40;
    const room = height - top - (count % 2 === 0 ? top : radius + 8);
    const wide = Math.min(width - 2 * (radius + (this.narrow ? 80 : 112)), room * 1.5);
    const high = Math.min(room, wide * (count > 5 ? 2 : 1.05));
    const box = { left: (width - wide) / 2, top: top + (room - high) / 2, width: wide, height: high };
    this.ids.forEach((id, i) => {
      set(this.servers.get(id).lastChild, 'class', `label ${sideOf(i, count)}`);
      const { x, y } = spot(i, this.ids.length, box);
      this.places.set(id, { x, y });
      this.servers.get(id).style.transform = `translate(${x}px, ${y - radius}px) translate(-50%, 0)`;
      const arc = this.arcs.get(id);
      set(arc, 'r', radius + 5);
      set(arc, 'transform', `translate(${x} ${y}) rotate(-90)`);
    });
    for (const [pair, link] of this.links) this.arrangeLink(link, ...pair.split('-').map(Number));
  }

  arrangeLink(link, a, b) {
    const [from, to] = [this.places.get(a), this.places.get(b)];
    const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
    const [target, nearFrom, nearTo, cross] = link.children;
    place(target, from, to);
    place(nearFrom, from, middle);
    place(nearTo, to, middle);
    set(cross, 'd', `M${middle.x - 4} ${middle.y - 4}l8 8m0 -8l-8 8`);
  }

  drawLinks(cluster) {
    const leader = cluster.leader();
    for (const [pair, link] of this.links) {
      const [a, b] = pair.split('-').map(Number);
      const [toA, toB] = [cluster.link(b, a), cluster.link(a, b)];
      const [, nearA, nearB, cross] = link.children;
      set(nearA, 'class', toA.state);
      set(nearB, 'class', toB.state);
      set(link, 'class', leader?.id === a || leader?.id === b ? 'link leads' : 'link');
      set(cross, 'class', (toA.state === 'cut' || toB.state === 'cut') && 'cut');
    }
  }

  drawServer(cluster, server, chosen) {
    const button = this.servers.get(server.id);
    const [, name, { children: [role, vote] }] = button.children;
    const state = server.state === 'up' ? server.role : server.state;
    set(button, 'data-state', state);
    set(button, 'aria-pressed', chosen ? 'true' : 'false');
    setText(name, shortName(server));
    setText(role, roleOf(cluster, server));
    const isBeside = vote.parentNode.matches('.left, .right');
    const separator = this.narrow && (isBeside || this.ids.length === 2) ? isBeside && this.ids.length <= 5 && '\n' : ', ';
    setText(vote, voteOf(cluster, server, separator));
    set(button, 'title', fullName(server));
  }

  // While heartbeats arrive they restart the timeout over and over: then the arc is full, and calm.
  drawArc(cluster, server, time) {
    const arc = this.arcs.get(server.id);
    const counts = server.state === 'up' && server.role !== 'leader' && server.timeout > 0 && !cluster.isReplica(server);
    set(arc, 'class', counts ? 'arc' : 'arc none');
    if (!counts) return false;
    const left = Math.max(0, server.deadline - time);
    const runs = !server.leader || time >= missesLeaderSince(server, cluster);
    const share = runs ? left / server.timeout : 1;
    set(arc, 'stroke-dasharray', `${Math.round(share * 100)} 100`);
    return share < 1 && left > 0;
  }
}

function place(line, from, to) {
  set(line, 'x1', from.x);
  set(line, 'y1', from.y);
  set(line, 'x2', to.x);
  set(line, 'y2', to.y);
}
