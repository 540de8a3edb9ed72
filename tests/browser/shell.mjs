// Shells and their recordings on the page. With P2P_PICTURES=FOLDER, screenshots are saved there.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { base, button, close, faultsOf, open, row } from './page.mjs';

const { P2P_WORKER: worker, P2P_PICTURES: pictures } = process.env;
const shown = (page, text) => page.locator('.xterm-rows').getByText(text).first();
const picture = (page, name) => pictures && page.screenshot({ path: `${pictures}/${name}.png` });

async function enter(page, line) {
  await page.keyboard.insertText(line);
  await page.keyboard.press('Enter');
}

/** Returns the id of the shell. */
async function openShell(page) {
  await button(page, 'Open shell').click();
  await page.getByText('Connected.').waitFor();
  await enter(page, 'unset HISTFILE; kept=$$; echo ready$?');
  await shown(page, 'ready0').waitFor();
  await page.waitForURL(/id=/);
  return /id=(\w+)/.exec(page.url())[1];
}

test('a shell opens from the page of its node, and the audit log leads to its recording', async () => {
  const page = await open(`nodes/${worker}`);
  const loadsEmulator = () => page.evaluate(() => performance.getEntriesByType('resource').some(({ name }) => name.includes('xterm')));
  await page.getByRole('link', { name: 'Shell' }).click();
  await button(page, 'Open shell').waitFor();
  assert.equal(await loadsEmulator(), false);
  const id = await openShell(page);
  assert.equal(await loadsEmulator(), true);

  // Both kinds of styles work, although the page's policy forbids inline ones.
  await enter(page, String.raw`printf '\033[32m%sen \033[38;2;200;150;250m%slet\033[m\n' gre vio`);
  const colourOf = (text) => shown(page, text).evaluate((element) => getComputedStyle(element).color);
  assert.deepEqual([await colourOf('green'), await colourOf('violet')], ['rgb(78, 154, 6)', 'rgb(200, 150, 250)']);

  await enter(page, String.raw`sh -c 'before=$(stty size); echo wait$?; while [ "$(stty size)" = "$before" ]; do sleep 0.1; done; echo resized$?; sleep 600'`);
  await shown(page, 'wait0').waitFor();
  await page.setViewportSize({ width: 1100, height: 760 });
  await shown(page, 'resized0').waitFor();
  await page.keyboard.press('Control+c');
  await picture(page, 'shell');
  assert.deepEqual(await faultsOf(page), []);
  await enter(page, 'seq 100000; exit 5');
  await page.getByText('The shell exited with status 5.').waitFor();
  await shown(page, /^100000$/).waitFor();

  await page.goto(`${base}/ui/#/audit`);
  await row(page, id).first().waitFor();
  assert.equal(await row(page, id).count(), 1);
  for (const width of [390, 800, 1100]) {
    await page.setViewportSize({ width, height: 760 });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))); // the table follows
    await picture(page, `audit-${width}`);
    assert.equal(await page.locator('.audit .scroll').evaluate((box) => box.scrollWidth - box.clientWidth), 0, `cut off at ${width} pixels`);
  }
  await row(page, id).getByRole('link', { name: 'replay' }).first().click();
  await page.getByLabel('Position').fill('1000');
  await shown(page, /^100000$/).waitFor();
  await button(page, 'Play').click();
  await shown(page, 'violet').waitFor();
  await button(page, 'Pause').click();
  await picture(page, 'recording');
  assert.deepEqual(await faultsOf(page), []);
  const [saved] = await Promise.all([page.waitForEvent('download'), button(page, 'Save as .cast').click()]);
  assert.match(readFileSync(await saved.path(), 'utf8'), /^\{"version":2,[\s\S]*100000/);
  await close(page);
});

test('it reconnects without losing keys, survives a reload, and ends when the user leaves', async () => {
  const page = await open(`shell/${worker}`, { viewport: { width: 390, height: 800 }, colorScheme: 'dark' });
  let swallows = false;
  let line;
  await page.routeWebSocket(/channels/, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((bytes) => swallows || server.send(bytes));
    server.onMessage((bytes) => swallows || socket.send(bytes));
    line = socket;
  });
  await page.reload();
  const id = await openShell(page);
  swallows = true;
  await enter(page, 'n=$((n + 1))');
  await line.close();
  await page.getByText('Reconnecting').waitFor();
  swallows = false;
  await enter(page, 'echo count$n');
  await shown(page, 'count1').waitFor();
  await picture(page, 'narrow');
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth), 0);

  page.on('dialog', (dialog) => dialog.accept());
  await page.reload();
  await button(page, 'Attach to the open shell').click();
  await page.getByText('Connected.').waitFor();
  await enter(page, '[ $kept = $$ ]; echo same$?');
  await shown(page, 'same0').waitFor();

  await page.getByRole('link', { name: 'Summary' }).click();
  await button(page.getByRole('dialog'), 'Close the shell and leave').click();
  const ended = () => page.evaluate(() => fetch('/cluster/audit?action=shell.end').then((response) => response.json()));
  let record;
  for (let tries = 0; !record && tries < 300; tries++, await page.waitForTimeout(200)) record = (await ended()).audit.find(({ params }) => params.id === id);
  assert.equal(record?.params.reason, 'closed by the client');
  await close(page);
});

test('a refusal is explained', async () => {
  const page = await open(`shell/${worker}?as=no-such-account`);
  await button(page, 'Open shell').click();
  await page.getByRole('alert').getByText(/no such account|root socket is off/).waitFor();
  await page.goto(`${base}/ui/#/recordings/${worker}/abc`);
  await page.getByRole('alert').getByText('there is no recording abc').waitFor();
  await close(page);
});
