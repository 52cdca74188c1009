// Every control does what it says, to real processes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { until } from './servers.mjs';
import { choose, demoTest, pauseClock, see, seeLeader, seeNo } from './visit.mjs';

// What Linux says about a server's process: `T` is stopped.
async function stateOfProcess(demo, id) {
  const { pid } = (await demo.status())[id - 1];
  return /^State:\s+(\w)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))[1];
}

function press(page, text) {
  return page.click(`button:text-is("${text}")`);
}

function seeServer(page, id, state) {
  return see(page, `.server[data-server="${id}"][data-state="${state}"]`);
}

async function write(page, command) {
  await page.fill('#console input', command);
  await page.press('#console input', 'Enter');
}

// The first server that does not lead.
const follower = (leader) => (leader.id === 1 ? 2 : 1);

demoTest('a killed leader is replaced, and the time without one is shown', async (page, demo) => {
  const first = await seeLeader(page);
  await press(page, 'Kill the leader');
  const next = await seeLeader(page, first.term);
  assert.notEqual(next.id, first.id);
  await see(page, '#latency .number', new RegExp(`^[\\d.]+ ms after server ${first.id} was killed$`));
  await see(page, '#latency [data-series=killed] td:nth-child(2)', /^1$/);
  await see(page, '#latency .dots.newest');
  assert.equal((await demo.status())[first.id - 1].pid, 'none');

  await press(page, 'Start');
  await seeServer(page, first.id, 'follower');
  assert.equal((await demo.status())[first.id - 1].state, 'up');
});

demoTest('a server is stopped in an orderly way', async (page, demo) => {
  const first = await seeLeader(page);
  await press(page, 'Stop');
  await seeLeader(page, first.term);
  await seeServer(page, first.id, 'down');
  await see(page, '#latency .number', 'was stopped');
  assert.equal((await demo.status())[first.id - 1].pid, 'none');
});

demoTest('a paused leader is replaced, and follows when it resumes', async (page, demo) => {
  const first = await seeLeader(page);
  await press(page, 'Pause');
  await seeLeader(page, first.term);
  await seeServer(page, first.id, 'paused');
  assert.equal(await stateOfProcess(demo, first.id), 'T');
  await see(page, '#latency [data-series=silent] td:nth-child(2)', /^1$/);

  await press(page, 'Resume');
  await seeServer(page, first.id, 'follower');
  assert.notEqual(await stateOfProcess(demo, first.id), 'T');
});

demoTest('a disk and apply() are stalled, and work again', async (page, demo) => {
  const first = await seeLeader(page);
  await press(page, 'Stall apply()');
  await see(page, 'body', 'Its apply() is stalled.');
  await press(page, 'Stall disk');
  await see(page, 'body', 'Its disk is stalled.');
  await press(page, 'Unstall');
  await see(page, 'body', `The disk and apply() of server ${first.id} work again.`);
  assert.equal((await demo.status())[first.id - 1].state, 'up');
});

demoTest('a leader hands over, to any server or to a certain one', async (page) => {
  const first = await seeLeader(page);
  await press(page, 'Hand over');
  await see(page, '#answer', 'transfer:');
  assert.match(await page.textContent('#answer'), /leader=/);
  const second = await seeLeader(page, first.term);
  assert.notEqual(second.id, first.id);
  await see(page, '#latency [data-series=handover] td:nth-child(2)', /^1$/);

  await choose(page, first.id);
  await press(page, 'Make it lead');
  assert.equal((await seeLeader(page, second.term)).id, first.id);
});

demoTest('a leader whose links are cut is replaced, and follows when they are healed', async (page) => {
  const first = await seeLeader(page);
  const others = [1, 2, 3].filter((id) => id !== first.id);
  for (const other of others) {
    await page.selectOption('#server select', String(other));
    await press(page, 'Cut');
    await see(page, '#server option', `Server ${other}, cut`);
  }
  await seeLeader(page, first.term);
  await see(page, '#latency .number', `after server ${first.id} was cut off`);

  // The other way: a click on the link itself.
  for (const other of others) {
    const link = `.link[data-link="${[first.id, other].sort().join('-')}"]`;
    await page.click(link);
    await seeNo(page, `${link} line.cut`);
  }
  await seeServer(page, first.id, 'follower');
  await seeNo(page, '.link line.cut');
});

demoTest('a link is slowed down, and healed', async (page) => {
  const leader = await seeLeader(page);
  const other = follower(leader);
  await page.selectOption('#server select', String(other));
  await press(page, 'Slow down');
  await see(page, '#broken', '+50 ms');
  await press(page, 'Heal');
  await see(page, '#answer', `heal ${leader.id} ${other}`);
  await seeNo(page, '#broken', '+50 ms');
});

demoTest('servers are added and removed', async (page, demo) => {
  const leader = await seeLeader(page);
  await press(page, 'Add a server');
  await seeServer(page, 4, 'follower');
  await see(page, '#summary', '4 of 4 servers up');
  assert.equal((await demo.status()).length, 4);

  const gone = follower(leader);
  await choose(page, gone);
  await press(page, 'Remove');
  await see(page, '#summary', '3 of 3 servers up');
  await seeNo(page, `.server[data-server="${gone}"]`);
});

demoTest('the servers restart with other timeouts', async (page) => {
  await seeLeader(page);
  const [shortest, longest] = [page.locator('[name=shortest]'), page.locator('[name=longest]')];
  await shortest.press('ArrowLeft');
  await longest.press('ArrowLeft');
  await see(page, '#timeouts', /waits 300 ms to 600 ms for/);
  await press(page, 'Restart with these');
  await see(page, '#timing', 'election timeout 300–600 ms');
  await seeLeader(page, 1);
});

demoTest('the console writes and reads keys', async (page) => {
  await seeLeader(page);
  await write(page, 'set color blue');
  await see(page, '#console pre', 'color=blue (was absent)');
  await write(page, 'get color');
  await see(page, '#console pre', /> get color\s+color=blue\s*$/);
  // The leader's first entry, one for the client's session, and the key.
  await see(page, '#logs [aria-label*="Server 1: 3 entries, 3 committed"]');
});

demoTest('a server shows its tasks', async (page) => {
  await seeLeader(page);
  await press(page, 'Tasks');
  const watchesSignals = String.raw`\s+at raft/service/commands/serve_command\.cc:\d+\n`;
  await see(page, '#server details pre', new RegExp(
    String.raw`^main \(.*\n${watchesSignals}\s+at runtime/task_group\.h:\d+\n${watchesSignals}` +
    String.raw`\s+at raft/service/server/run_server\.cc:\d+`));
});

demoTest('a double click kills the leader once, and it catches up after its start', async (page, demo) => {
  const first = await seeLeader(page);
  const { x, y } = await page.locator('text="Kill the leader"').boundingBox();
  await page.mouse.click(x + 5, y + 5);
  await see(page, '[data-action=start]');
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await seeLeader(page, first.term);
  assert.equal((await demo.status())[first.id - 1].pid, 'none');

  await press(page, 'Start');
  await see(page, '#caption', `Server ${first.id} has caught up.`);
});

demoTest('a server is not added without a majority', async (page, demo) => {
  const leader = await seeLeader(page);
  for (const id of [1, 2, 3].filter((each) => each !== leader.id)) await demo.command(`kill ${id}`);
  await press(page, 'Add a server');
  await see(page, '#answer', 'no server is added');
  await see(page, '#summary', '1 of 3 servers up');
  assert.equal((await demo.status()).length, 3);
});

demoTest('a new server shows no vote', async (page) => {
  await seeLeader(page);
  await press(page, 'Add a server');
  await see(page, '.server[data-server="4"] .role', 'follows');
  await choose(page, 4);
  assert.doesNotMatch(await page.locator('.server[data-server="4"], #server p').allTextContents().then(String), /voted (4|for)/i);
});

demoTest('a second fault does not wait for the slow motion of the first', async (page, demo) => {
  const first = await seeLeader(page);
  await page.clock.install();
  await demo.command(`kill ${first.id}`);
  await see(page, '#slow:not([hidden])');
  await pauseClock(page);
  const second = Number(/leader=(\d)/.exec(await demo.command('wait-leader 60s'))[1]);
  await sleep(400);
  await demo.command(`pause ${second}`);
  // The page's clock advances by a fraction of that election. After 6 s, the page would catch up anyway.
  for (let frame = 0; frame < 10 && await page.locator('[data-state=paused]').count() === 0; frame++) {
    await sleep(400);
    await page.clock.runFor(33);
  }
  assert.equal(await page.locator('[data-state=paused]').count(), 1);
  await page.clock.resume();
}, { servers: 5 });

demoTest('a link without the token says so, and the full link gives the controls', async (page, demo) => {
  await page.goto(demo.link.split('#')[0]);
  await see(page, '#locked:not([hidden])', 'no token');
  assert.equal(await page.locator('#console').isVisible(), false);
  await page.evaluate((link) => { location.href = link; }, demo.link);
  await see(page, '[data-action=kill]');
  await see(page, '#locked[hidden]');
});

demoTest('the form has the timeouts that apply, and says when they are lengthened', async (page, demo) => {
  await see(page, '#timeouts', /waits 40 ms to 80 ms for/);
  const stall = async () => {
    const leader = (await demo.status()).find(({ role }) => role === 'leader');
    if (!leader) return;
    process.kill(Number(leader.pid), 'SIGSTOP');
    await sleep(22);
    process.kill(Number(leader.pid), 'SIGCONT');
  };
  await until(() => stall().then(() => page.locator('#lengthened').isVisible()));
  await see(page, '#lengthened', /lengthened the shortest timeout of servers? \d.* [\d.]+ ms/);
}, { timing: ['--quick-failover'] });
