// The service `watcher` has raised a problem whose text contains markup.
import { test } from 'node:test';

import { button, close, open } from './page.mjs';

test('a raised problem is shown as text, and offers a mute', async () => {
  const page = await open('');
  for (const path of ['', 'nodes/ctl', 'services/watcher']) {
    await page.go(path);
    await page.locator('.problems').getByText('watcher: nginx/web-1: <b>down</b>').waitFor();
  }
  await button(page.locator('.problems'), 'Mute').waitFor();
  await close(page);
});
