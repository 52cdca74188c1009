// The page and `bench/run election` must report the same figures for the same series.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

import { milliseconds } from '../../../raft/service/page/words.js';
import { demoTest, see, seeLeader } from './visit.mjs';

const STATISTICS = `
import csv, json, sys
from bench.election.statistics import summarize
trials = [trial for trial in csv.DictReader(sys.stdin) if trial["cause"] == sys.argv[1]]
print(json.dumps({"count": len(trials), **summarize([float(trial["elapsed_ms"]) for trial in trials])}))`;

async function exportCsv(page) {
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('text="Export CSV"')]);
  assert.equal(download.suggestedFilename(), 'election_trials.csv');
  return download.path();
}

demoTest('the exported trials have the figures that the page shows', async (page) => {
  const leader = await seeLeader(page);
  await page.click('text="Kill the leader"');
  await seeLeader(page, leader.term);
  await page.fill('#console input', 'trials 5');
  await page.press('#console input', 'Enter');
  await see(page, '#console pre', /trials=5 /);
  await see(page, '#latency [data-series=silent] td:nth-child(2)', /^5$/);

  const csv = await exportCsv(page);
  for (const [series, cause, count] of [['silent', 'silence', 5], ['killed', 'kill', 1]]) {
    const figures = JSON.parse(execFileSync('python3', ['-B', '-c', STATISTICS, cause],
      { input: readFileSync(csv), env: { ...process.env, PYTHONPATH: '.' } }));
    assert.equal(figures.count, count);
    const shown = await page.locator(`#latency [data-series=${series}] td`).allTextContents();
    const expected = ['p50', 'p99', 'mean'].map((name) => milliseconds(figures[name]));
    assert.deepEqual(shown, [String(count), ...expected]);
  }
}, { servers: 5 });

demoTest('two settings are compared, and trials tell how they go', async (page, demo) => {
  await seeLeader(page);
  await page.click('#trials');
  await see(page, '#trials-state', /^Running: [1-9] of 100 trials done/);
  assert.match(await demo.command('timing 300-600ms'), /^restarted/);
  await see(page, '#trials-state', 'the servers were restarted');
  await see(page, '#timing', '300–600 ms');

  await page.click('text="Run 100 trials"');
  await see(page, '#trials-state', /^Running: [1-9]/);
  await page.click('text="Stop the trials"');
  await see(page, '#trials-state', 'they were stopped');
  for (const range of ['500-1000', '300-600']) {
    await see(page, `#latency g[data-timeouts="${range}"]:has(.dots.silent)`, `Timeouts ${range.replace('-', '–')} ms`);
    await see(page, `#latency [data-series=silent][data-timeouts="${range}"] td:nth-child(2)`, /^[1-9]/);
  }

  await page.click('text="Run 100 trials"');
  await see(page, '#trials-state', /^Running/);
  for (const link of ['1 2', '1 3', '2 3']) await demo.command(`cut ${link}`);
  await see(page, '#trials-state', 'no majority');
  const [button, state] = await Promise.all(['#trials', '#trials-state'].map((each) => page.locator(each).boundingBox()));
  assert.ok(Math.abs(state.y - button.y) < 60, 'beside the button');
}, { viewport: { width: 360, height: 740 } });
