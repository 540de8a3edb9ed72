// Plans, retries, reboots, unit jobs and a lost connection. jobs_test.py starts ctl, web-1 and web-2; db-1 is off.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { api, button, checkLook, close, open, row } from './page.mjs';

const { P2P_FOLDER: folder, P2P_PID: pid } = process.env;
const dialog = (page) => page.getByRole('dialog');
const retry = (page) => button(page, 'Retry where it failed or did not run').click();
const start = async (page, nodes, request) => (await api(page, 'POST', '/jobs', { ...request, select: { nodes } })).job_id;
const shownJob = (page) => api(page, 'GET', `/jobs/${page.url().split('/').pop()}`);

test('a retry shows its plan, asks for the variables, and keeps the options', async () => {
  const page = await open('jobs');
  const script = '#!/bin/sh\ntest "$A" = right && echo "$1" >>runs';
  const id = await start(page, ['web-*'], { script, name: 'clean.sh', arguments: ['old'], working_dir: folder, env: { A: 'wrong' }, batch: 1 });
  await page.reload();
  await row(page, 'clean.sh').getByRole('link').click();
  await retry(page);
  await button(dialog(page), 'Retry').click(); // refused without the value
  assert.deepEqual(await dialog(page).getByRole('listitem').allInnerTexts(), ['web-1', 'web-2']);
  await page.getByLabel('A', { exact: true }).fill('right');
  await checkLook(page, 'retry');
  assert.equal(existsSync(`${folder}/runs`), false);
  await button(dialog(page), 'Retry').click();
  await page.getByText('2 of 2 ok').waitFor();
  assert.equal(readFileSync(`${folder}/runs`, 'utf8'), 'old\nold\n');
  await page.go(`run/${id}`);
  await retry(page);
  await page.getByText('There is nothing to retry.').waitFor();
  await page.go(`run/${await start(page, ['db-1'], { command: 'cat', stdin: true })}`);
  await page.getByText('--stdin < FILE').waitFor();
  await close(page);
});

test('going back withdraws a question, but does not hide the failure of confirmed work', async () => {
  const page = await open('jobs');
  await page.go(`jobs/${await start(page, ['web-*'], { command: 'false' })}`);
  await retry(page);
  await dialog(page).waitFor();
  await page.goBack();
  await dialog(page).waitFor({ state: 'detached' });

  await page.goForward();
  await retry(page);
  await dialog(page).waitFor();
  await page.route(/\/jobs/, async (route) => {
    if (route.request().method() !== 'POST') return route.continue();
    await page.goBack();
    await page.getByRole('heading', { name: 'Jobs', exact: true }).waitFor();
    await route.fulfill({ status: 409, json: { title: 'Conflict', status: 409, detail: 'the disk is full' } });
  });
  await button(dialog(page), 'Retry').click();
  await dialog(page).getByText('the disk is full').waitFor();
  await page.context().close();
});

test('a schedule is shown in the words of the node, with its warnings', async () => {
  const page = await open('jobs');
  const schedules = { 'every 15 minutes (UTC)': { when: 'every 15 minutes (UTC)' }, 'either day field': { when: 'at 04:00', warnings: ['either day field'] }, '@later (UTC)': { when: '' } };
  const runbooks = Object.values(schedules).map((members, i) => ({ name: `book-${i}`, schedule: { cron: '@later', zone: 'UTC', next: [], recent: [], ...members } }));
  await page.route('**/runbooks', (route) => route.fulfill({ json: { runbooks } })); // real ones would start jobs during later tests
  await page.go('runbooks');
  for (const [i, text] of Object.keys(schedules).entries()) await row(page, `book-${i}`).getByText(text).waitFor();
  await close(page);
});

test('a reboot is planned, confirmed and followed, in Russian', async () => {
  const page = await open('patch', { locale: 'ru' });
  await row(page, 'web-1').waitFor();
  await checkLook(page, 'patch-ru', { axe: false });
  await page.go('reboot');
  await checkLook(page, 'reboot');
  await button(page, 'Показать план').click();
  await dialog(page).getByText('Эти машины выключены: db-1').waitFor();
  assert.equal(await dialog(page).getByRole('listitem').last().innerText(), 'ctl');
  await checkLook(page, 'reboot-plan', { axe: false });
  await button(dialog(page), 'Отмена').click();
  await page.locator('#nodes').fill('db-1'); // the others are the machine that runs this test
  await page.getByLabel('Принудительно').check();
  await page.getByLabel('Не ждать развёрнутые сервисы').check();
  await button(page, 'Показать план').click();
  await button(dialog(page), 'Перезагрузить 1 машину').click();
  await row(page, 'db-1').getByText('недоступен').waitFor();
  assert.equal((await api(page, 'GET', '/jobs?kind=reboot')).total, 1);
  assert.equal((await shownJob(page)).force, true);
  assert.equal((await shownJob(page)).ignore_services, true);
  await close(page);
});

test('waiting updates are listed, and a patch starts after its plan', async () => {
  const page = await open('run');
  const facts = { 'updates.count': 6, 'updates.security_count': 1, 'updates.packages': ['bash', 'curl', 'libc6', 'openssl', 'tzdata', 'vim'], 'updates.security': ['openssl'], 'updates.lists_age_hours': 240 };
  const machines = [{ node_id: 'web-1', status: 'alive', facts }, { node_id: 'db-1', status: 'left', facts: {} }];
  await page.route(/cluster\/facts\?keys=updates/, (route) => route.fulfill({ json: { machines } }));
  await page.go('patch');
  assert.match(await row(page, 'web-1').innerText(), /6\s+1\s+10.*openssl, bash/s);
  await row(page, 'db-1').getByText('Not known').waitFor();
  for (const label of ['Only security updates', 'Reboot where needed', 'Wait for other jobs']) await page.getByLabel(label).check();
  await checkLook(page, 'patch');
  await page.locator('#nodes').fill('db-1'); // the others are the machine that runs this test
  await button(page, 'Show the plan').click();
  await button(dialog(page), 'Patch 1 machine').click();
  await page.getByRole('cell', { name: 'off', exact: true }).waitFor();
  await checkLook(page, 'patch-job', { axe: false });
  const { patch, wait_jobs } = await shownJob(page);
  assert.deepEqual([patch.security, patch.reboot, wait_jobs], [true, true, true]);
  await page.go('patch?nodes=db-1');
  await button(page, 'List what would be installed').click();
  await page.getByRole('heading', { name: 'Packages' }).waitFor();
  assert.equal((await shownJob(page)).patch.preview, true);
  await close(page);
});

test('a unit change waits for a busy machine, and an unknown outcome is retried only on request', async () => {
  const page = await open('units/nginx.service?nodes=web-1');
  await row(page, 'web-1').getByText('active').waitFor();
  writeFileSync(`${folder}/hold`, '');
  const others = [];
  while (others.length < 6) others.push(await start(page, ['web-1'], { unit: { name: 'nginx', action: 'reload' } }));
  await button(page, 'Restart').click();
  await button(dialog(page), 'Restart').click();
  await row(page, 'web-1').getByText('other jobs are changing its units').waitFor();
  await checkLook(page, 'unit-queued', { axe: false });
  await page.getByRole('link', { name: /^Job / }).click();
  await row(page, 'web-1').getByText('Queued: ').waitFor();
  await api(page, 'DELETE', `/jobs/${others[0]}`);
  await page.go(`run/${others[0]}`);
  await retry(page);
  rmSync(`${folder}/hold`);
  await page.getByText('There is nothing to retry. The outcome is unknown on web-1.').waitFor();
  await page.getByLabel('Also where the outcome is unknown').check();
  await retry(page);
  await button(dialog(page), 'Retry').click();
  await page.getByText('1 of 1 ok').waitFor();
  await page.go('audit');
  await row(page, 'reload the unit nginx').first().waitFor();
  await close(page);
});

test('a label that excludes no machine keeps a command from running', async () => {
  const page = await open('run?label=!team=lba');
  await page.getByRole('alert').getByText('team=lba').waitFor();
  assert.equal(await button(page, 'Run on 0 nodes').isDisabled(), true);
  await page.context().close(); // the refusal is logged as an error
});

test('a runbook names its services, and pausing it keeps their grant', async () => {
  const page = await open('run');
  await api(page, 'POST', '/runbooks', { runbooks: [{ name: 'heal', job: { command: 'true' }, for: ['watcher', 'guard'] }] });
  await page.go('runbooks/heal');
  await page.getByText('watcher, guard').waitFor();
  await button(page, 'Pause').click();
  await page.getByText('Paused by').waitFor();
  await button(page, 'Resume').click();
  await button(page, 'Pause').waitFor();
  const book = await api(page, 'GET', '/runbooks/heal');
  assert.deepEqual([book.for, book.paused_by], [['watcher', 'guard'], null]);
  await api(page, 'DELETE', '/runbooks/heal');
  await close(page);
});

test('a runbook has a form, and its schedule can be paused', async () => {
  const page = await open('run');
  const job = { command: 'echo "$P2P_PARAM_TABLE" >>tables', working_dir: folder, select: { nodes: ['web-*'] } };
  const params = [{ name: 'table', pattern: '[a-z_]+', default: 'orders' }];
  await api(page, 'POST', '/runbooks', { runbooks: [{ name: 'vacuum', description: 'Vacuums <b>one</b> table', job, params, schedule: { cron: '0 12 29 2 *', zone: 'Europe/Berlin' } }] });
  await page.go('runbooks');
  await row(page, '<b>one</b>').getByText(/(Feb|Mar) \d{4}/).waitFor();
  await checkLook(page, 'runbooks', { axe: false });
  await page.getByRole('link', { name: 'vacuum' }).click();
  await page.getByLabel('must match').fill('a; id');
  await button(page, 'Show the plan').click();
  await page.getByRole('alert').getByText('[a-z_]+').waitFor();
  assert.match(page.troubles.pop(), /status of 4/);
  await page.getByLabel('must match').fill('users');
  await page.getByLabel('Leave empty').fill('web-2');
  await button(page, 'Show the plan').click();
  await button(dialog(page), 'Run on 1 node').click();
  await page.getByText('1 of 1 ok').waitFor();
  assert.equal(readFileSync(`${folder}/tables`, 'utf8'), 'users\n');
  await page.getByRole('link', { name: 'vacuum' }).click();
  await button(page, 'Pause').click();
  await page.getByText('Paused by').waitFor();
  const book = await api(page, 'GET', '/runbooks/vacuum');
  assert.equal(book.schedule.paused, true);
  await button(page, 'Resume').click();
  await button(page, 'Pause').waitFor();
  book.schedule.recent = [{ due: '2024-02-29T12:00:00+01:00', result: 'missed', job_id: null, reason: 'no coordinator was running', warning: 'db-2: left out' }];
  await page.route((url) => url.pathname === '/runbooks/vacuum', (route) => route.fulfill({ json: book }));
  await page.reload();
  await row(page, 'no coordinator was running').getByText('missed').waitFor();
  await row(page, 'table=users').waitFor();
  await row(page, 'db-2: left out').waitFor();
  await page.route('**/vacuum/resume', (route) => route.fulfill({ json: { unreachable: ['ctl-2'] } }));
  await button(page, 'Resume').click();
  await page.getByText('not yet reached ctl-2').waitFor();
  await checkLook(page, 'runbook');
  await close(page);
});

test('a job page notices a silent connection within 35 s, and resumes', async () => {
  const page = await open('run');
  await page.clock.install();
  await page.go(`run/${await start(page, ['web-1'], { command: 'echo begun; until test -e go; do sleep 0.2; done', working_dir: folder })}`);
  await page.locator('.line').waitFor();
  process.kill(Number(pid), 'SIGSTOP');
  try {
    await page.clock.fastForward(34_000);
    await page.getByText('The job may still be running').waitFor({ timeout: 15_000 });
    await page.getByRole('heading', { name: 'unknown' }).waitFor();
  } finally {
    process.kill(Number(pid), 'SIGCONT');
    writeFileSync(`${folder}/go`, '');
  }
  await page.getByText('1 of 1 ok').waitFor();
  assert.equal(await page.getByRole('alert').count(), 0);
  assert.equal(await page.locator('.line', { hasText: 'begun' }).count(), 1);
  await close(page);
});
