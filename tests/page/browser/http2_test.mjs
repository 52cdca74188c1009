// URL is that of apps/examples/http_server.cc, with TLS: see tests/net/grpc/programs_test.py.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PATIENCE_MS, startChromium } from './chromium.mjs';

test('a page sends many requests at once in HTTP/2', async () => {
  const browser = await startChromium();
  try {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(process.env.URL, { timeout: PATIENCE_MS });
    const post = (sizes) => page.evaluate((all) => Promise.all(all.map(
      async (size) => (await fetch('/', { method: 'POST', body: 'x'.repeat(size) })).text())), sizes);
    const sizes = Array.from({ length: 300 }, (_, at) => at * 500);
    assert.deepEqual(await post(sizes), sizes.map((size) => `Hello over HTTP/2! You have sent ${size} bytes.\n`));
    assert.match((await post([5_000_000]))[0], /at most/);
  } finally {
    await browser.close();
  }
});
