// Questions and errors tell a user what to do.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { closeAfterErrors, dialog, line, showJob } from './faults_kit.mjs';
import { button, close, open } from './page.mjs';

test('a running job does not look finished, and the two answers to its cancellation differ', async () => {
  const page = await open('');
  const icon = () => page.locator('h1 .status svg').innerHTML();
  await showJob(page, { command: 'true', select: { nodes: ['web-1'] } });
  await page.getByRole('heading', { name: 'done' }).waitFor();
  const done = await icon();
  await showJob(page, { command: 'echo begun; exec sleep 600', select: { nodes: ['web-1'] } });
  await line(page, 'begun').waitFor();
  assert.notEqual(await icon(), done);
  await button(page, 'Cancel the job').click();
  assert.deepEqual(await dialog(page).locator('form > .row button').allInnerTexts(), ['Cancel the job', 'Let it run']);
  await button(dialog(page), 'Cancel the job').click();
  await page.getByRole('heading', { name: 'cancelled' }).waitFor();
  await close(page);
});

test('every field that has a format describes it', async () => {
  const page = await open('');
  for (const place of ['run', 'patch', 'reboot', 'broadcast', 'units/nginx.service', 'nodes/web-1/shell', 'nodes', 'access']) {
    await page.go(place);
    await page.reload();
    await page.locator('input[pattern]').first().waitFor();
    assert.equal(await page.locator('input[pattern]:not([title])').count(), 0, place);
  }
  await closeAfterErrors(page);
});

test('errors use the words of the page, and come before a question', async () => {
  const page = await open('services/probe');
  await button(page, 'Add a variable').click();
  for (const name of ['Name', 'Value']) await page.locator('form').getByRole('textbox', { name }).fill('COLOUR');
  await button(page, 'Review').click();
  assert.match(await page.getByRole('alert').innerText(), /^[^-]*Enter the nodes or labels[^-]*$/);

  await page.go('nodes');
  await page.getByLabel('Fact to add as a column').fill('os.nmae');
  await button(page, 'Add column').click();
  await page.getByText('No machine has the fact os.nmae.').waitFor();
  assert.equal(await page.getByRole('columnheader', { name: 'nmae' }).count(), 0);

  await page.route('**/cluster/traces*', (route) => route.abort());
  await page.go('traces');
  assert.match(await page.getByRole('alert').innerText(), /^The node is not responding\s+The connection to the node has failed/);
  await closeAfterErrors(page);
});

test('a form begins with what is required, takes a final line end, and shows its result', async () => {
  const page = await open('services/probe/order', { viewport: { width: 1280, height: 500 } });
  await page.getByLabel('names').fill('a\nb\n');
  assert.equal(await page.locator('form label b').first().innerText(), 'names');
  await page.getByLabel('size').press('Enter');
  await page.waitForFunction(() => document.querySelector('.tree')?.getBoundingClientRect().bottom <= innerHeight);
  assert.equal((await page.locator('.tree').innerText()).trim(), 'got a|b');
  await close(page);
});
