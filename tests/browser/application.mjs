// application_test.py has deployed two versions of the shop to web-1 and web-2. The steps build on each other.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { api, base, button, checkLook, close, open, row } from './page.mjs';
import { action, addresses, confirm, hashes, region, responses, rollout, versions } from './shop.mjs';

const { P2P_COMMIT: commit, P2P_VIEWER: viewer, P2P_WORKER_PID: workerPid } = process.env;

test('a crash appears with its version, exit status and last lines, and is marked in the charts', async () => {
  const page = await open('services/shop');
  await page.getByText('No crashes are recorded.').waitFor();
  const [current, previous] = await hashes(page);
  await assert.rejects(fetch(`${(await addresses(page))['web-1']}/checkout`));
  const crash = region(page, 'Crashes').getByRole('listitem').filter({ hasText: 'Exit status 3' });
  await crash.locator('pre').getByText("KeyError: '<b>vat</b>'").waitFor();
  assert.match(await crash.innerText(), new RegExp(`${current}.*Last lines on web-1`, 's'));
  const [newest, oldest] = await region(page, 'Deployments').getByRole('listitem').allInnerTexts();
  assert.match(newest, new RegExp(`${current}.*done.*1 crash.*git ${commit.slice(0, 10)}`, 's'));
  assert.match(oldest, new RegExp(previous));
  await row(region(page, 'Copies'), 'web-2').getByText(current).waitFor();
  await page.locator('.marks').getByText('2 deployments').waitFor();
  await page.locator('.marks').getByText('1 crash').waitFor();
  const memory = page.getByRole('figure', { name: 'Memory' });
  await memory.locator('details th').getByText('web-2').waitFor({ state: 'attached' });
  await memory.locator('details td').getByText(/\d MiB/).first().waitFor({ state: 'attached' });
  await page.getByRole('heading', { level: 1, name: /^shop (healthy|running)/ }).waitFor();
  await checkLook(page, 'application');
  await page.emulateMedia({ colorScheme: 'dark' });
  await checkLook(page, 'application-dark');
  await page.go('services');
  await row(page, 'shop').getByText(current).waitFor();
  await close(page);
});

test('the log follows new lines until it is paused, and a search finds older ones', async () => {
  const page = await open('services/shop');
  const log = region(page, 'Log lines');
  const url = (await addresses(page))['web-2'];
  await log.getByText('the shop is open').first().waitFor();
  await fetch(`${url}/order/Needle`);
  await log.getByText('received order Needle').waitFor();
  await button(page, 'Follow').click();
  for (let number = 0; number < 250; number++) await fetch(`${url}/order/${number}`);
  assert.equal(await log.getByText('received order 249').count(), 0);
  await button(page, 'Follow').click();
  await log.getByText('received order 249').waitFor();
  assert.equal(await log.getByText('received order').count(), 251, 'no line is missing or repeated');

  await page.reload();
  await log.getByText('received order 249').waitFor();
  assert.equal(await log.getByText('Needle').count(), 0);
  await page.getByLabel('Search the log').fill('needle');
  await log.getByText('received order Needle').waitFor();
  assert.equal(await log.locator('.line').count(), 1);
  await page.getByLabel('Search the log').fill('');
  await button(log, 'Show earlier lines').click();
  await log.getByText('the shop is open').first().waitFor();
  await close(page);
});

test('a disable concerns only the chosen copy', async () => {
  const page = await open('services/shop');
  await action(page, 'Disable').click();
  await page.getByRole('dialog').getByRole('combobox').selectOption('web-2');
  await page.getByRole('dialog').getByText('Node: web-2').waitFor();
  await confirm(page, 'Disable');
  assert.deepEqual(Object.keys(await addresses(page)), ['web-1']);
  await api(page, 'POST', '/admin/services/shop/enable?node=web-2', {});
  while (!(await addresses(page))['web-2']) await page.waitForTimeout(200);
  await close(page);
});

test('a restart concerns only the chosen copy', async () => {
  const page = await open('services/shop');
  const before = await responses(page);
  await action(page, 'Restart').click();
  await page.getByRole('dialog').getByText('will all restart at the same time').waitFor();
  await page.getByRole('dialog').getByRole('combobox').selectOption('web-2');
  await page.getByRole('dialog').getByText('Node: web-2').waitFor();
  await confirm(page, 'Restart');
  await page.getByText('Restarted shop on web-2.').waitFor();
  const after = await responses(page);
  assert.deepEqual([after['web-1'].pid === before['web-1'].pid, after['web-2'].pid === before['web-2'].pid], [true, false]);
  await close(page);
});

test('the number of copies changes after its plan, and a rollback then returns to the previous version', async () => {
  const page = await open('services/shop');
  const dialog = page.getByRole('dialog');
  const [current, previous] = await hashes(page);
  await action(page, 'Change copies').click();
  await dialog.getByLabel('Number of copies').fill('1');
  await button(dialog, 'Show the plan').click();
  await dialog.getByText('Stops on').waitFor();
  assert.deepEqual(await versions(page), [2, 2], 'a plan changes nothing');
  await checkLook(page, 'application-plan');
  await confirm(page, 'Change copies');
  await rollout(page).getByText(`Version ${current} runs in 1 copy.`).waitFor();
  assert.deepEqual(await versions(page), [2]);

  await action(page, 'Roll back').click();
  await dialog.getByText(`from version ${current} to version ${previous}.`).waitFor();
  assert.match(await dialog.locator('.plan').innerText(), new RegExp(`Version\\s+${current} →.*${previous}\\s+Copies\\s+1 →.*2.*Starts on`, 's'));
  await checkLook(page, 'application-rollback');
  await confirm(page, 'Roll back');
  await rollout(page).getByText(`Version ${previous} runs in all 2 copies.`).waitFor();
  assert.deepEqual(await versions(page), [1, 1]);
  assert.equal(await action(page, 'Roll back').isDisabled(), true, 'another click would go a version further');
  await close(page);
});

/** Returns when the rollout has ended. `package` is a whole hash. */
async function deploy(page, members) {
  await api(page, 'POST', '/deployments', { service: 'shop', same_nodes: true, copies: 2, healthy_for_ms: 0, ...members });
  while ((await api(page, 'GET', '/deployments/shop')).rollout.status === 'running') await page.waitForTimeout(200);
}

test('each kept version has one button that returns to it, and an outdated plan is not carried out', async () => {
  const page = await open('services/shop');
  const dialog = page.getByRole('dialog');
  const { package: first, recent } = await api(page, 'GET', '/deployments/shop');
  const second = recent.find((one) => one.package !== first).package;
  await deploy(page, { package: second });
  await page.reload();
  const back = button(region(page, 'Deployments'), 'Roll back to this version');
  await back.click(); // fails if there are several
  await dialog.getByText(`--to ${first.slice(0, 7)}`).waitFor();
  await deploy(page, { package: second, replace_after_ms: 60_000 });
  await button(dialog, 'Roll back').click();
  await dialog.getByText('Nothing was rolled back').waitFor();
  assert.deepEqual(await versions(page), [2, 2]);

  await button(dialog, 'Cancel').click();
  await back.click();
  await confirm(page, 'Roll back');
  await rollout(page).getByText(`Version ${first.slice(0, 7)} runs in all 2 copies.`).waitFor();
  assert.deepEqual(await versions(page), [1, 1]);
  await close(page);
});

test('a version on trial is not done, and lists that are cut say so', async () => {
  const page = await open('settings');
  const [deployment, list] = [await api(page, 'GET', '/deployments/shop'), await api(page, 'GET', '/services/shop/crashes')];
  const [newest] = deployment.recent;
  Object.assign(deployment, { recent: [{ ...newest, on_trial: true }], recent_is_cut: true });
  deployment.rollout.on_trial = true;
  const crash = { ...list.crashes[0], package: newest.package, at: new Date().toISOString(), reason: 'no `vat` column' };
  Object.assign(list, { crashes: [{ ...crash, number: 31 }, { ...crash, number: 30 }], omitted: 29 });
  await page.route('**/deployments/shop', (route) => route.fulfill({ json: deployment }));
  await page.route('**/services/shop/crashes', (route) => route.fulfill({ json: list }));
  await page.go('services/shop');
  await rollout(page).getByText(`Version ${newest.package.slice(0, 7)} is on trial.`).waitFor();
  const history = region(page, 'Deployments');
  await history.getByText('2+ crashes').waitFor();
  assert.equal(await history.locator('.status.warn').innerText(), 'on trial');
  await history.getByText('Older deployments were dropped').waitFor();
  for (const text of ['2+ times', 'no `vat` column']) await region(page, 'Crashes').getByText(text).waitFor();
  for (const text of ['1+ deployments', '2+ crashes']) await page.locator('.marks').getByText(text).waitFor();
  await checkLook(page, 'application-trial');
  await page.go('deployments/shop');
  await page.getByRole('heading', { name: 'shop on trial' }).waitFor();
  await close(page);
});

test('a viewer sees the state and the charts, and is told what the rest requires', async () => {
  const page = await open('settings', { locale: 'ru' });
  await page.request.post(`${base}/auth/session`, { data: { token: viewer }, headers: { origin: base } });
  await page.reload();
  await page.go('services/shop');
  await page.getByRole('figure', { name: 'Память' }).waitFor();
  await region(page, 'Сбои').getByText(/роль operator.*own:shop/).waitFor();
  assert.deepEqual(await page.locator('.actions button').evaluateAll((all) => all.map((one) => one.disabled)), [true, true, true, true, true]);
  await checkLook(page, 'application-viewer');
  await close(page);
});

test('more copies than machines are no success, and a machine that is off is named', async () => {
  const page = await open('services/shop');
  await action(page, 'Change copies').click();
  await page.getByLabel('Number of copies').fill('3');
  await button(page.getByRole('dialog'), 'Show the plan').click();
  await page.getByRole('dialog').getByRole('alert').first().waitFor();
  await confirm(page, 'Change copies');
  await rollout(page).getByText('not every node is as it should be').waitFor();
  await region(page, 'Deployments').getByRole('listitem').first().getByText('incomplete').waitFor();
  assert.equal((await api(page, 'GET', '/deployments/shop')).copies.running, 2);
  process.kill(Number(workerPid));
  const off = page.getByText(/(No data from|machines are off).* web-2/);
  await off.first().waitFor();
  await page.reload();
  await page.getByText('some nodes did not report').waitFor();
  await region(page, 'Log lines').locator('.line').first().waitFor();
  await region(page, 'Copies').first().waitFor();
  assert.equal(await off.count(), 1);
  await checkLook(page, 'application-off');
  await close(page);
});
