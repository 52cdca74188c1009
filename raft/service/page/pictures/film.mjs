// film.mjs FOLDER SCHEME: films the page of a real demo, in the color scheme `light` or `dark`. A click
// kills the leader, the others elect the next one, and the distribution gets a new point. Writes
// FOLDER/0001.png, ..., and prints the name of the one that shows the votes best.
//
// Taking a picture takes longer than it is shown. So the page has a clock of its own, which goes on
// from picture to picture, and its events arrive at the pace of that clock.
import { setTimeout as sleep } from 'node:timers/promises';

import { PATIENCE_MS, startChromium } from '../../../../tests/page/browser/chromium.mjs';
import { Demo } from '../../../../tests/page/browser/demo.mjs';

const FRAME_MS = 40;
const SIZE = { width: 1000, height: 900 };
const DENSITY = 1.8;  // 900 points of the README are 1800 pixels

// Leaves out what the film does not need, and keeps everything in its place.
const STYLE = `
  :root { font-family: Inter; }
  #player, #server p, .links, #timeouts, #latency .actions, #latency table, #timeline, #console, #load,
  #server h2, [data-action=tasks] { display: none !important; }
  #server { flex-basis: 100%; padding: 0; border: 0; background: none; }
  #latency svg { flex-basis: 110px; height: 110px; }
  #ring { height: 250px; }
  #caption { font-size: 16px; min-height: 2.8em; }
`;

const [folder, colorScheme] = process.argv.slice(2);

// From the click on, each event arrives as long after it as in the real cluster.
function slowEvents() {
  const Real = window.EventSource;
  window.film = { candidates: new Set() };
  window.EventSource = class extends Real {
    addEventListener(type, listener) {
      super.addEventListener(type, type === 'message' ? (event) => this.tell(event, listener) : listener);
    }

    tell(event, listener) {
      const { film } = window;
      if (film.clicked === undefined) return listener(event);
      const records = event.data.split('\n').map((line) => JSON.parse(line));
      for (const { kind, from } of records) {
        if (kind === 'pre_vote') film.candidates.add(from);
      }
      film.first ??= records[0].t;
      return setTimeout(() => listener(event), film.clicked + records[0].t - film.first - performance.now());
    }
  };
}

// Screenshots do not show the mouse pointer.
function addPointer() {
  const pointer = document.createElement('div');
  pointer.innerHTML = `<svg viewBox="0 0 24 24"><path d="M4 2l16 10-7 1.5L9.5 20z" fill="#1d2329"
    stroke="#fff" stroke-width="1.5"/></svg>`;
  pointer.style = 'position: absolute; width: 26px; z-index: 10; pointer-events: none';
  document.body.append(pointer);
  window.film.point = (x, y) => { pointer.style.left = `${x - 4}px`; pointer.style.top = `${y - 2}px`; };
  window.film.hidePointer = () => pointer.remove();
}

// Returns the name of the best picture, or nothing if the election was too complicated for a film.
async function film(page, link) {
  await page.addInitScript(slowEvents);
  await page.clock.install({ time: 0 });
  await page.goto(link);
  await page.addStyleTag({ content: STYLE });
  await page.waitForSelector('#summary.led');
  await page.waitForSelector('.dots.newest', { state: 'attached' });
  for (let value = 1; value <= 40; value++) {
    await demo.command(`set ${'xy'[value % 2]} ${value}`);
    await sleep(60);
  }
  await page.evaluate(addPointer);
  // After a longer jump of its clock, the page would connect again, and forget the writes.
  await page.clock.pauseAt(await page.evaluate(() => Date.now()) + 1000);

  const button = await page.locator('[data-action=kill]').boundingBox();
  const target = { x: button.x + button.width * 0.7, y: button.y + button.height * 0.6 };
  const card = await page.locator('#latency').boundingBox();
  const clip = { x: 0, y: 0, width: SIZE.width, height: Math.ceil(card.y + card.height + 16) };
  let count = 0;
  const shoot = async () => {
    await page.clock.runFor(FRAME_MS);
    const path = `${folder}/${String(++count).padStart(4, '0')}.png`;
    await page.screenshot({ path, clip });
    return path;
  };
  for (let step = 0; step <= 24; step++) {
    const left = Math.max(0, 1 - step / 18) ** 3;
    await page.evaluate(([x, y]) => window.film.point(x, y), [target.x + 200 * left, target.y - 200 * left]);
    await shoot();
  }
  await page.evaluate(() => { window.film.clicked = performance.now(); });
  await page.mouse.click(target.x, target.y);
  await sleep(100);
  await demo.command('set x 41');
  await sleep(2000);  // the election is over, but the page does not show it yet
  if (await page.evaluate(() => window.film.candidates.size) > 2) return undefined;

  const lastTime = await page.locator('#latency .number').textContent();
  const votes = [];
  for (let after = 0; after < 45;) {
    const picture = await shoot();
    if (count === 40) await page.evaluate(() => window.film.hidePointer());
    const vote = page.locator('.flight:not(.small):not([style*="opacity: 0"])', { hasText: 'vote for me' });
    if (await vote.count()) votes.push(picture);
    if (await page.locator('#latency .number').textContent() !== lastTime) after++;
  }
  return votes[Math.floor(votes.length / 2)];
}

async function startAll(demo) {
  for (const { node, state } of await demo.status()) {
    if (state === 'down') await demo.command(`start ${node}`);
  }
}

async function replaceLeader(demo) {
  await demo.command('kill leader');
  await demo.command('wait-leader');
  await startAll(demo);
  await sleep(1000);  // until it follows, and has connected to all others
}

const demo = await Demo.start('--nodes', '5');
await demo.command('wait-leader');
for (let i = 0; i < 7; i++) await replaceLeader(demo);
const trials = await demo.command('trials 20');
if (!trials.startsWith('trials=20')) throw new Error(trials);
await sleep(7000);  // the page would first show an election that has just happened
const browser = await startChromium();
let best;
while (!best) {
  const page = await browser.newPage({ viewport: SIZE, deviceScaleFactor: DENSITY, colorScheme, bypassCSP: true });
  page.setDefaultTimeout(PATIENCE_MS);
  best = await film(page, demo.link);
  await page.close();
  await startAll(demo);
  if (best) break;
  console.error('film: three servers stood for election at once, as on a busy machine; trying again');
  await sleep(7000);
}
await browser.close();
await demo.stop();
console.log(best);
