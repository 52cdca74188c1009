// Commands, the client, reasons, the past of a live page, and what the first screen has.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';

import { demoTest, see, seeLeader, seeNo, visit } from './visit.mjs';

const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
after(() => rmSync(folder, { recursive: true }));

const row = (id) => `.log:nth-child(${id})`;

demoTest('an entry goes from memory to the state, and stays text', async (page, demo) => {
  const { id } = await seeLeader(page);
  const [other, third] = [1, 2, 3].filter((each) => each !== id);
  await demo.command(`stall-apply ${third}`);
  await demo.command('set x <b>ü');
  await see(page, `${row(third)} [data-stage=committed]`, /^#3 term \d+\sx=<b>ü$/);
  await see(page, `${row(id)} .holds`, 'x=<b>ü');
  await see(page, `${row(third)} .holds`, 'no keys');
  await see(page, '#client dl', /set x <b>ü.*Server \d.*after [\d.]+ ms: x=/);
  await demo.command(`unstall ${third}`);
  await demo.command(`stall-disk ${other}`);
  await demo.command('set y 2');
  await see(page, `${row(other)} .unstored`, 'y=2');
  await demo.command(`kill ${other}`);
  await seeNo(page, `${row(other)} .cell`, 'y=2');
  await demo.command(`cut ${id} ${third}`);
  await see(page, '#announcements', `needs two connected servers: heal the link or start server ${other}.`);
  await demo.command(`start ${other}`);
  await see(page, `${row(other)} [data-stage=applied]`, 'x=<b>ü');
});

demoTest('a page without events offers no actions', async (page) => {
  await page.addInitScript(() => { window.EventSource = EventTarget; });
  await page.reload();
  await see(page, '#server[hidden]');
});

demoTest('a shorter request does not move what is below it', async (page, demo) => {
  await seeLeader(page);
  const heightWith = async (command) => {
    await demo.command(command);
    await see(page, '#client dl', new RegExp(`${command.slice(0, 7)}.*after`));
    return page.$eval('#client dl', async (list) => {
      for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
      return list.offsetHeight;
    });
  };
  const long = await heightWith(`set x ${'w'.repeat(50)}`);
  assert.equal(await heightWith('set y 1'), Math.min(long, 150));
});

demoTest('a load shows what a hung leader costs; the page is rewound and saved', async (page, demo) => {
  const first = await seeLeader(page);
  await page.click('text="Start a steady load"');
  await see(page, '#client .hint', /\d writes/);
  await demo.command(`pause ${first.id}`);
  await see(page, '#client .hint', /slowest [\d,]{3,} ms/);
  await see(page, '#phases ol', /^noticing [\d,]{3,} ms.*pre-vote [\d.,]+ msvote [\d.,]+ msfirst commit [\d.,]+ ms$/);
  await page.click('text="Stop the load"');
  await demo.command('set x </script>');
  await see(page, '.holds', '</script>');

  // Home does nothing while the slider is at its start, so it must not wait for the next frame.
  const isAtStart = await page.$eval('text="Pause view"', (button) => {
    button.click();
    const slider = document.querySelector('#player input');
    return slider.valueAsNumber === Number(slider.min);
  });
  assert(!isAtStart);
  await page.press('#player input', 'Home');
  await seeNo(page, '.server[data-state=paused]');
  await page.click('#player [data-action=next]');
  await page.click('text="Go live"');
  await see(page, '.server[data-state=paused]');
  assert.equal(page.url(), demo.link);

  const file = join(folder, 'saved.html');
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('text="Save"')]);
  await download.saveAs(file);
  assert(!readFileSync(file, 'utf8').includes(demo.link.split('token=')[1]));
  await visit(`file://${file}#t=9999999`, async (saved) => {
    await see(saved, '.server[data-state=paused]');
    await see(saved, '.holds', '</script>');
    await see(saved, '#result[hidden]');
  });
});

for (const [program, command, state] of [['jobs', 'submit', 'jobs'], ['bank', 'deposit', '']]) {
  demoTest(`the service ${program} shows its own commands`, async (page) => {
    await seeLeader(page);
    await page.click('text="Start a steady load"');
    await see(page, '.cell[data-stage=applied]', command);
    await see(page, 'p.holds', state);
  }, { program, servers: 1 });
}

// What covers a link or another label, or is not on the first screen.
async function misplaced() {
  for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
  const boxesOf = (selector) => [...document.querySelectorAll(selector)].map((each) => each.getBoundingClientRect());
  const [ring] = boxesOf('#ring');
  const points = [...document.querySelectorAll('.link .target')].flatMap((line) => Array.from({ length: 100 }, (_, i) => {
    const { x, y } = line.getPointAtLength(line.getTotalLength() * i / 100);
    return new DOMRect(ring.x + x, ring.y + y);
  }));
  const labels = boxesOf('.label');
  const meet = (a, b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
  return [...labels.filter((label) => [...labels, ...points, ...boxesOf('.server b')].some((other) => meet(label, other))),
    ...boxesOf('#ring, .label, .log').filter((box) => box.bottom + scrollY > innerHeight || box.left < 0 || box.right > innerWidth)]
    .map((box) => JSON.stringify(box));
}

async function expectOrder(page) {
  for (const [width, height] of [[1280, 800], [768, 1024], [390, 844]]) {
    await page.setViewportSize({ width, height });
    assert.deepEqual(await page.evaluate(misplaced), [], `at ${width} pixels`);
  }
}

demoTest('the first screen has the ring and the logs, also in a lesson', async (page, demo) => {
  for (let servers = 3; servers <= 7; servers++) {
    await demo.command('add');
    await see(page, `.server[data-server="${servers}"] .role`, 'follows');
    await expectOrder(page);
  }
  await page.goto(await page.locator('#lessons:visible').evaluate((link) => link.href));
  await page.click('text=Entries of earlier terms');
  await page.goto(`${page.url()}#t=0`);
  for (let paragraph = 0; paragraph < 4; paragraph++) await page.click('text="Continue"');
  await page.reload();
  await see(page, '#explanation', 'A has copied x=1 to C');
  await see(page, `${row(3)} [title="Entry 2 of term 1, on disk: x=1"]`);
  await see(page, `${row(5)} [title^="Entry 2 of term 2"]`);
  await expectOrder(page);
}, { servers: 2, reducedMotion: 'reduce' });
