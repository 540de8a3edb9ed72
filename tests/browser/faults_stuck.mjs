// Nothing that a user needs is missing, and no page gets stuck.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { closeAfterErrors, deploy, dialog, downloaded, showJob, until } from './faults_kit.mjs';
import { api, button, checkLook, close, open, row } from './page.mjs';

test('the download of the audit log has all matching records, with old and new values', async () => {
  const page = await open('');
  for (const title of ['staging', 'production']) await api(page, 'POST', '/cluster/title', { title });
  await page.evaluate(async () => {
    const options = (n) => ({ method: 'POST', headers: { 'Content-Type': 'application/json', 'X-P2P-CSRF': '1' }, body: JSON.stringify({ node_id: `word-${n}` }) });
    for (let n = 0; n < 1100; n += 20) await Promise.all(Array.from({ length: 20 }, (_, at) => fetch('/auth/token', options(n + at))));
  });
  await page.go('audit?node=control');
  await page.getByText('Show earlier records').waitFor();
  const file = await downloaded(page, () => button(page, 'Download CSV').click());
  assert.equal(new Set(file.match(/word-\d+/g)).size, 1100);
  assert.match(file, /staging.* → .*production/);
  await page.getByRole('searchbox').fill('staging');
  await page.getByText('The filter covers only the 200 rows').waitFor();
  await page.go('audit?action=title.*');
  await row(page, 'production').waitFor();
  assert.doesNotMatch(await downloaded(page, () => button(page, 'Download CSV').click()), /word-/);
  await checkLook(page, 'audit-download');
  await close(page);
});

test('the page of a job has its options and its retries, and Run selects by role', async () => {
  const page = await open('run');
  await page.getByLabel('Role').selectOption('worker');
  await page.getByText('2 nodes: web-1, web-2').waitFor();
  await page.getByText('p2p_admin run --role worker').waitFor();
  await checkLook(page, 'run');
  const id = await showJob(page, { script: 'exit 1', arguments: ['two words'], working_dir: '/usr', timeout_ms: 120_000, batch: 1, select: { role: 'worker' } });
  await button(page, 'Retry where it failed or did not run').click();
  await button(dialog(page), 'Retry').click();
  await page.getByText('This is a retry of').getByRole('link', { name: id }).click();
  await page.getByText('Retries:').getByRole('link').waitFor();
  assert.match(await page.locator('dl.facts').innerText(), /'two words'.*\/usr.*2 min.*Batch size\s+1/s);
  await checkLook(page, 'job-options');
  await close(page);
});

test('endless responses on the API page do not use up the connections', async () => {
  const page = await open('api?find=/events');
  await page.getByText('GET /events', { exact: true }).click();
  for (let n = 0; n < 8; n++) await Promise.all([page.waitForResponse(/\/events$/), button(page, 'Send').click()]);
  await page.getByText('The response has not ended.').waitFor();
  assert.equal((await api(page, 'GET', '/auth/session')).role, 'admin');
  await button(page, 'Stop').click();
  await page.getByText('The response was not read to its end.').waitFor();
  await close(page);
});

test('neither a percent sign in the address nor Escape at the login leaves a blank page', async () => {
  const page = await open('nodes/100%');
  await page.getByRole('heading', { name: '100%' }).waitFor();
  await page.go('access');
  await button(page, 'Log out').click();
  await page.getByLabel('Invitation or access token').waitFor();
  for (let n = 0; n < 4; n++) await page.keyboard.press('Escape');
  await page.getByLabel('Invitation or access token').fill('still here');
  await closeAfterErrors(page);
});

test('a copy is added on another machine', async () => {
  assert.equal(deploy('clock', 'exec sleep 900', '--node', 'web-1'), 0);
  const page = await open('services/clock');
  await button(page, 'Change copies').click();
  await page.getByLabel('Nodes that may run a copy').fill('web-1 web-2');
  await page.getByLabel('Number of copies').fill('2');
  await checkLook(page, 'change-copies');
  await button(page, 'Show the plan').click();
  await dialog(page).getByText('Starts on').waitFor();
  await button(dialog(page), 'Change copies').click();
  await until(async () => (await api(page, 'GET', '/deployments/clock')).nodes.filter((node) => node.state === 'running').length === 2);
  await close(page);
});
