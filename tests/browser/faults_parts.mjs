// A page never shows a part as if it were the whole.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { callOn, cli, closeAfterErrors, downloaded, line, pids, showJob } from './faults_kit.mjs';
import { button, checkLook, close, open, row } from './page.mjs';

const note = (page, text) => page.locator('.incomplete', { hasText: text });

test('the nodes search their whole logs, and say how far back those reach', async () => {
  const page = await open('services/probe');
  await callOn(page, 'web-1', 'probe/chatter', { first: 'the early fault', lines: 700 });
  await callOn(page, 'web-2', 'probe/chatter', { first: 'the forgotten fault', lines: 200 });
  await page.getByRole('link', { name: 'All logs' }).click();
  await line(page, 'line 699').waitFor();
  await page.getByLabel('Level').selectOption('error');
  await line(page, 'the early fault').waitFor();
  await page.getByLabel('Text').fill('forgotten');
  await page.getByText('No lines match.').waitFor();
  await note(page, /web-2: its log was searched back to 20/).waitFor();
  await checkLook(page, 'log-reach');
  assert.match(cli('logs', '--grep', 'forgotten').stderr, /web-2: its log was searched back to/);
  await page.go('logs?nodes=web-1');
  await line(page, 'line 699').waitFor();
  assert.match(await downloaded(page, () => button(page, 'Download').click()), /the early fault.*line 699/s);
  await close(page);
});

test('a result keeps the members beside its list, and all its columns', async () => {
  const page = await open('services/probe/report');
  await button(page, 'Call').click();
  await page.getByRole('columnheader', { name: 'column_14' }).waitFor();
  await page.getByText('the disk is full').waitFor();
  await checkLook(page, 'result-members');
  await close(page);
});

test('the few lines of a machine that has failed survive the many of another', async () => {
  const page = await open('');
  const command = `if mkdir "${process.env.P2P_FOLDER}/first"; then echo one; echo two; exit 1; fi 2>/dev/null; seq 6000`;
  await showJob(page, { command, select: { nodes: ['web-1', 'web-2'] }, batch: 1, max_failures: 2 });
  await page.getByText('1 of 2 ok, 1 failed').waitFor();
  await note(page, 'Earlier output is not shown').waitFor();
  await page.getByLabel('Output from').selectOption('web-1');
  assert.deepEqual(await page.locator('.line').allInnerTexts(), ['web-1 | one', 'web-1 | two']);
  await close(page);
});

test('the audit log is filtered by the times that it shows, in any zone', async () => {
  const page = await open('audit?action=job.start', { timezoneId: 'Pacific/Auckland' });
  const time = await row(page, 'seq 6000').locator('time').innerText();
  await page.getByLabel('Since').fill(time);
  await page.getByLabel('Until').fill(time);
  await Promise.all([page.waitForResponse(/since=.*until=/), button(page, 'Show').click()]);
  await row(page, 'seq 6000').waitFor();
  await close(page);
});

test('a stream that is cut, and calls that are missing, are marked', async () => {
  const page = await open('services/probe/ticks?target=web-2');
  const call = async () => {
    await button(page, 'Call').click();
    await page.getByText('1 item so far').waitFor();
  };
  const isMarked = async () => {
    await note(page, 'has not reached its end').waitFor();
    await page.getByRole('cell', { name: 'first' }).waitFor();
  };
  await call();
  process.kill(pids['web-2'], 'SIGKILL');
  await isMarked();
  await page.go('traces');
  await note(page, 'No data from web-2').waitFor();
  await checkLook(page, 'traces-missing');

  await page.go('services/probe/ticks?target=control');
  await call();
  process.kill(pids.control, 'SIGKILL');
  await isMarked();
  await page.getByText('The node is not responding').waitFor();
  await checkLook(page, 'stream-cut', { axe: false });
  await closeAfterErrors(page);
});
