// Everybody can use the page: on a phone, with the keyboard alone, with a screen reader, in the dark,
// and without movement.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { coracle } from './demo.mjs';
import { choose, demoTest, see, seeLeader, visit } from './visit.mjs';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const PHONE = { viewport: { width: 360, height: 740 }, hasTouch: true };

// What axe-core has to say about the page, on a wide and a narrow screen, in light and dark.
async function complaints(page) {
  await page.evaluate(AXE);
  const found = [];
  for (const width of [1280, 360]) {
    await page.setViewportSize({ width, height: 900 });
    for (const colorScheme of ['light', 'dark']) {
      await page.emulateMedia({ colorScheme });
      const { violations } = await page.evaluate(() => axe.run());
      found.push(...violations.flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) =>
        `${id}, ${width} pixels, ${colorScheme}: ${html}\n${failureSummary}`)));
    }
  }
  return found;
}

demoTest('axe-core finds nothing in the live page', async (page) => {
  const leader = await seeLeader(page);
  assert.deepEqual(await complaints(page), []);
  await page.click('text="Kill the leader"');
  await seeLeader(page, leader.term);
  await choose(page, leader.id === 1 ? 2 : 1);
  await page.click('text="Pause"');
  await see(page, '.server[data-state=paused]');
  assert.deepEqual(await complaints(page), []);
});

test('axe-core finds nothing in lessons and their index', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
  after(() => rmSync(folder, { recursive: true }));
  const lessons = ['01_first_election', '02_next_leader'];
  coracle('scenario', ...lessons.map((name) => `raft/lessons/${name}.txt`), '--html', `${folder}/`);
  await visit(`file://${folder}/index.html`, async (page) => {
    await see(page, 'a', 'Next leader');
    assert.deepEqual(await complaints(page), []);
  });
  for (const time of [0, 500]) {
    await visit(`file://${folder}/02_next_leader.html#t=${time}`, async (page) => {
      await see(page, '#script [aria-current=step]');
      assert.deepEqual(await complaints(page), []);
    });
  }
});

// Presses Tab until the element has the focus.
async function tabTo(page, selector) {
  for (let press = 0; press < 100; press++) {
    await page.keyboard.press('Tab');
    if (await page.evaluate((wanted) => document.activeElement.matches(wanted), selector)) return;
  }
  assert.fail(`the keyboard does not reach ${selector}`);
}

demoTest('the keyboard is enough', async (page) => {
  const first = await seeLeader(page);
  await tabTo(page, '[data-action=kill]');
  await page.keyboard.press('Enter');
  await seeLeader(page, first.term);
  // The focus is on the button that has taken the place of the one that was pressed.
  await see(page, '[data-action=start]:focus');
  await page.keyboard.press('Space');
  await see(page, `.server[data-server="${first.id}"][data-state=follower]`);

  await tabTo(page, '#server select');
  await page.keyboard.press('ArrowDown');
  await tabTo(page, '[data-action=cut]');
  await page.keyboard.press('Enter');
  await see(page, '.link line.cut');

  await tabTo(page, '#console input');
  await page.keyboard.type('set color blue');
  await page.keyboard.press('Enter');
  await see(page, '#console pre', 'color=blue (was absent)');
  await page.keyboard.press('ArrowUp');
  assert.equal(await page.inputValue('#console input'), 'set color blue');
});

// Browsers keep six connections to a server: the seventh page would wait forever.
demoTest('a page that nobody looks at gives back its connection', async (page) => {
  await seeLeader(page);
  let connections = 0;
  page.on('request', (request) => { connections += request.url().endsWith('/events'); });
  const turn = (hidden) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, hidden);
  await page.clock.install();
  await turn(true);
  await turn(false);
  assert.equal(connections, 0, 'for a moment, it keeps it');
  await turn(true);
  await page.clock.fastForward('02:00');
  await page.waitForFunction(() => document.title.startsWith('Last seen: '));
  const again = page.waitForRequest('**/events');
  await turn(false);
  await again;
  await seeLeader(page);
});

demoTest('screen readers hear who leads', async (page) => {
  const first = await seeLeader(page);
  await see(page, '[aria-live=polite]', `Server ${first.id} leads term ${first.term}.`);
  await page.getByRole('button', { name: 'Kill the leader' }).click();
  const next = await seeLeader(page, first.term);
  await see(page, '[aria-live=polite]', `Server ${next.id} leads term ${next.term}.`);
  await page.getByRole('button', { name: `Server ${next.id}` }).click();
  await page.getByRole('heading', { name: `Server ${next.id}, leader` }).waitFor();
});

demoTest('nine servers fit on a phone, and a finger controls them', async (page) => {
  const leader = await seeLeader(page);
  const boxes = await page.locator('.server').evaluateAll((servers) =>
    servers.map((server) => server.getBoundingClientRect().toJSON()));
  assert.equal(boxes.length, 9);
  for (const [i, a] of boxes.entries()) {
    assert(a.x >= 0 && a.x + a.width <= 360, `server at ${a.x}, ${a.width} wide`);
    for (const b of boxes.slice(0, i)) {
      const wide = Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x);
      const high = Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y);
      assert(wide < 2 || high < 2, `servers overlap: ${JSON.stringify([a, b])}`);
    }
  }
  await page.tap('text="Kill the leader"');
  await seeLeader(page, leader.term);
}, { servers: 9, ...PHONE });

// Kills the leader, and returns how many messages appeared, and how many of them moved.
async function messagesOfAnElection(page) {
  const leader = await seeLeader(page);
  await page.evaluate(() => {
    const places = new Map();  // of the messages that are visible now
    window.seen = { appeared: 0, moved: new Set() };
    new MutationObserver((changes) => {
      for (const { target } of changes) {
        const { opacity, transform } = target.style;
        if (!target.matches?.('.flight') || Number(opacity) === 0) {
          places.delete(target);
        } else if (!places.has(target)) {
          places.set(target, transform);
          window.seen.appeared++;
        } else if (places.get(target) !== transform) {
          window.seen.moved.add(target);
        }
      }
    }).observe(document.getElementById('messages'), { subtree: true, attributes: true });
  });
  await page.click('text="Kill the leader"');
  await seeLeader(page, leader.term);
  return page.evaluate(() => ({ appeared: window.seen.appeared, moved: window.seen.moved.size }));
}

demoTest('messages move', async (page) => {
  assert.notEqual((await messagesOfAnElection(page)).moved, 0);
});

demoTest('with reduced motion, messages only appear', async (page) => {
  const { appeared, moved } = await messagesOfAnElection(page);
  assert.notEqual(appeared, 0);
  assert.equal(moved, 0);
}, { reducedMotion: 'reduce' });

demoTest('dark mode is dark', async (page) => {
  const brightness = async (colorScheme) => {
    await page.emulateMedia({ colorScheme });
    const color = await page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    return Math.max(...color.match(/\d+/g).map(Number));
  };
  assert(await brightness('light') > 200);
  assert(await brightness('dark') < 50);
});
