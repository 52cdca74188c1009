// Recorded runs: playing them, single steps, and links to a point in time.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { Demo, coracle } from './demo.mjs';
import { pauseClock, see, seeLeader, visit } from './visit.mjs';

const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
after(() => rmSync(folder, { recursive: true }));

// Runs a command that succeeds or fails, and returns the link to its recording.
function record(name, ...command) {
  const file = join(folder, `${name}.html`);
  try {
    coracle(...command, '--html', file);
  } catch (error) {
    if (error.status !== 1) throw error;
  }
  return `file://${file}`;
}

const lesson = () => record('lesson', 'scenario', 'raft/lessons/02_next_leader.txt');

const action = (name) => `#player [data-action=${name}]`;

const timeOf = (page) => page.locator('#player output').textContent().then(parseFloat);

test('a seed is replayed', async () => {
  const link = record('seed', 'simulate', '--seed', '3', '--time', '5s');
  await visit(link, async (page) => {
    await see(page, '#title', 'Seed 3');
    await page.selectOption('#player select', { index: 5 });  // as fast as possible
    await see(page, action('play'), 'Play');  // the end
    await seeLeader(page);
    const end = await timeOf(page);
    await page.selectOption('#timeline [name=subject]', 'fault');
    await page.locator('#timeline li button').last().click();
    await page.waitForFunction((last) =>
      parseFloat(document.querySelector('#player output').textContent) < last, end);
    assert.equal(await page.locator('#timeline li').count(), 1);  // the first fault
  });
});

test('a lesson explains what happens', async () => {
  await visit(`${lesson()}#t=0`, async (page) => {
    await page.click('#script button:text-is("crash A")');
    await see(page, '#explanation', /^A crashes\. Nobody tells B and C/);
    await see(page, '#script [aria-current=step]', 'run until event became_candidate');
    await see(page, '.server[data-state=down]', 'A');
    await page.click(action('play'));
    await see(page, '#messages .flight', 'vote for me');
    await see(page, '#explanation', /^The first one whose timer runs out/);
  });
});

test('a lesson leads to its index, and a higher speed shortens the current wait', async () => {
  const demo = await Demo.start();
  try {
    await visit(new URL('lessons/04_split_vote.html', demo.link).href, async (page) => {
      await page.clock.install();
      await page.reload();
      await see(page, '#explanation', 'Two candidates');
      await pauseClock(page);
      await page.selectOption('#player select', { label: '3× faster' });
      await page.clock.runFor(3500);  // its first paragraph takes 7 s at normal speed
      assert.ok(await timeOf(page) > 0);
      await page.clock.resume();
      await page.click('text="All lessons"');
      await see(page, 'h1', 'Raft, step by step');
    });
  } finally {
    await demo.stop();
  }
});

test('steps go forward and back', async () => {
  await visit(`${lesson()}#t=0`, async (page) => {
    const sentences = [];
    const times = [];
    for (let step = 0; step < 8; step++) {
      await page.click(action('next'));
      await page.waitForFunction((before) => document.querySelectorAll('#timeline li').length >= before && document.getElementById('caption').textContent, step);
      sentences.push(await page.locator('#caption').textContent());
      times.push(await timeOf(page));
    }
    assert.deepEqual(times, times.toSorted((a, b) => a - b));
    for (let step = 6; step >= 0; step--) {
      await page.click(action('previous'));
      await see(page, '#caption', sentences[step]);
      assert.equal(await timeOf(page), times[step]);
    }
  });
});

test('a link opens the same moment', async () => {
  let link;
  let sentence;
  await visit(`${lesson()}#t=0`, async (page) => {
    await page.locator('#player input').fill('500');
    await see(page, '#player output', /^0\.50/);
    sentence = await page.locator('#timeline li').first().textContent();
    link = page.url();
  });
  assert.match(link, /#t=500\.0$/);
  await visit(link, async (page) => {
    await see(page, '#player output', /^0\.50/);
    assert.equal(await page.locator('#timeline li').first().textContent(), sentence);
    await see(page, action('play'), 'Play');  // it waits there
  });
});

test('a failed run says why', async () => {
  const script = join(folder, 'failing.txt');
  writeFileSync(script, 'cluster 3\nstart\nrun 1s\nexpect on all: term=7\n');
  await visit(`${record('failing', 'scenario', script)}#t=0`, async (page) => {
    await see(page, '#result', /^Failed after 1\.0+ s: .*term/);
    await page.click('text="Show how it happened"');
    await see(page, action('play'), 'Play');
    assert.equal(await timeOf(page), 1);
  });
});

test('the pages of `measure` and `elections` show what a real cluster did', async () => {
  const demo = await Demo.start();
  try {
    const servers = ['--servers', demo.addresses.join()];
    const measured = record('measured', 'measure', '--duration', '500ms', '--silences', '1', ...servers);
    await visit(`${measured}#t=0`, async (page) => {
      await see(page, '#measured tbody', 'pause: lost majority');
      await see(page, '#measured svg', 'linearizable read');
      await see(page, '#pauses li', /ms +server \d \(term \d+\) -> .*cause=lost_majority/);
      await page.setViewportSize({ width: 360, height: 740 });
      await page.waitForFunction(() => {
        const box = document.getElementById('measured');
        return box.scrollWidth <= box.clientWidth && box.clientWidth < 360;
      });
    });
    await visit(record('elections', 'elections', ...servers), async (page) => {
      await page.selectOption('#player select', { index: 5 });
      await see(page, action('play'), 'Play');  // the end
      await see(page, '#explanation', /asked server \d to take over: an operator/);
      await see(page, '#timeline', /votes for server \d/);
      await seeLeader(page);
      assert.equal(await page.locator('#logs').isVisible(), false);
    });
  } finally {
    await demo.stop();
  }
});
