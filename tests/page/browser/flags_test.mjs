// The page of apps/examples/feature_flags. tests/apps/callers_test.py runs this, with the URLs of the API and the PAGE.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PATIENCE_MS, startChromium } from './chromium.mjs';

const { API, PAGE } = process.env;

test('a page of another origin follows and changes the flags of its team', async (context) => {
  const browser = await startChromium();
  context.after(() => browser.close());
  async function visit(url, token, prepare) {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(PATIENCE_MS);
    await prepare?.(page);
    await page.goto(url);
    for (const [label, text] of Object.entries({ API, Team: 'red', Token: token })) await page.getByLabel(label).fill(text);
    await page.getByText('Show').click();
    return page;
  }
  let hasReconnected;
  const writer = await visit(PAGE, 'secret-r');
  const reader = await visit(PAGE, 'secret-r', (page) => {
    hasReconnected = page.waitForResponse((response) => response.url().includes('/events') && response.status() === 200);
    return page.route(/events/, (route) => route.fulfill({ status: 502 }), { times: 1 });
  });
  await hasReconnected;
  await writer.getByText('red/<b>ü is off').click();
  for (const page of [writer, reader]) await page.getByText('red/<b>ü is on, by token:red/ann').waitFor();

  const unnamed = PAGE.replace('localhost', '127.0.0.1');
  for (const [url, token, note] of [[PAGE, 'secret-b', '403'], [PAGE, 'x', '401'], [unnamed, 'secret-r', 'Failed to fetch']]) {
    const page = await visit(url, token);
    await page.getByText(note).waitFor();
    assert.equal(await page.locator('#flags button').count(), 0);
  }
});
