// A test that opens the page. Whatever the test is about, the page must log no errors, load nothing
// from elsewhere, and fit a narrow screen.
//
// The page changes at any moment, and shows the effect of a click only in a later frame. So wait for
// that effect before the next step, and name elements by what they are: `locator.all()` returns
// positions in a list, which mean other elements once the list has changed.
import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { after, test } from 'node:test';

import { PATIENCE_MS, startChromium } from './chromium.mjs';
import { Demo } from './demo.mjs';

let browser;
after(() => browser?.close());

// Opens a page, and calls `use(page)`. The other options are those of Playwright's contexts.
export async function visit(url, use, { mayLoseConnection = false, ...options } = {}) {
  browser ??= await startChromium();
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
  context.setDefaultTimeout(PATIENCE_MS);
  try {
    const page = await context.newPage();
    const problems = await watch(page, new URL(url));
    await page.goto(url);
    await use(page);
    problems.push(...await tooWide(page));
    assert.deepEqual(problems.filter((problem) => !(mayLoseConnection && problem.includes('net::ERR_'))), []);
  } finally {
    await context.close();
  }
}

// On a busy machine, servers with short timeouts replace a leader that nobody has touched.
const TIMEOUTS = '500-1000ms';

// A test with a demo of its own.
export function demoTest(title, use, { servers = 3, program = 'coracle', timing = ['--election-timeout', TIMEOUTS], ...options } = {}) {
  test(title, async () => {
    const demo = await Demo.of(resolve(process.env.CORACLE, '..', program), '--nodes', String(servers), ...timing);
    try {
      await visit(demo.link, (page) => use(page, demo), options);
    } finally {
      await demo.stop();
    }
  });
}

// Returns a list that grows with each problem.
async function watch(page, { protocol, host, pathname }) {
  const problems = [];
  page.on('pageerror', (error) => problems.push(`exception: ${error.stack}`));
  page.on('console', (message) => problems.push(`console: ${message.text()}`));
  page.on('websocket', (socket) => problems.push(`web socket: ${socket.url()}`));
  await page.route('**/*', (route) => {
    const asked = new URL(route.request().url());
    const own = asked.protocol === protocol && asked.host === host &&
      (protocol !== 'file:' || asked.pathname === pathname);
    if (own) return route.continue();
    problems.push(`request: ${asked}`);
    return route.abort();
  });
  return problems;
}

async function tooWide(page) {
  await page.setViewportSize({ width: 360, height: 740 });
  const width = await page.evaluate(async () => {
    for (let frame = 0; frame < 2; frame++) await new Promise(requestAnimationFrame);
    return document.documentElement.scrollWidth;
  });
  return width > 360 ? [`the page is ${width} pixels wide on a screen of 360`] : [];
}

// Waits until an element that matches is there. It may be a drawing that has no size.
export function see(page, selector, hasText) {
  return page.locator(selector, { hasText }).first().waitFor({ state: 'attached' });
}

// Waits until no element matches.
export function seeNo(page, selector, hasText) {
  return page.locator(selector, { hasText }).first().waitFor({ state: 'detached' });
}

// Clicks a server, and waits until the panel is about it. Until the next frame, the panel's buttons
// still act on the server that it showed before.
export async function choose(page, id) {
  await page.click(`.server[data-server="${id}"]`);
  await see(page, `.server[data-server="${id}"][aria-pressed=true]`);
}

// Waits until a server leads a later term than `term`, and returns both.
export async function seeLeader(page, term = 0) {
  const found = await page.waitForFunction((before) => {
    const match = /^Server (\d+) leads term (\d+)/.exec(document.getElementById('summary').textContent);
    return match && Number(match[2]) > before && { id: Number(match[1]), term: Number(match[2]) };
  }, term);
  return found.jsonValue();
}

// Stops the page's clock a moment from now. On a busy machine, that moment may pass before the call.
export async function pauseClock(page) {
  for (;;) {
    try {
      return await page.clock.pauseAt(await page.evaluate(() => Date.now() + 100));
    } catch (error) {
      if (!/fast-forward to the past/.test(error.message)) throw error;
    }
  }
}
