// The copy of `checkout` on web-1 has lost its connection, and a webhook has received P2P_MESSAGE about it.
import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { base, browser, button, checkLook, close, open, row, tile } from './page.mjs';

const { P2P_MESSAGE: message, P2P_FOLDER: folder, P2P_VIEWER: viewer } = process.env;
const phone = { viewport: { width: 390, height: 664 }, hasTouch: true, isMobile: true };
const cause = 'lost the connection to orders <b>db</b>';
const problems = (page) => page.locator('.problems');
const ended = (page) => page.getByText('No problems are reported here any more.');
const read = (page, path) => page.evaluate(async (from) => (await fetch(from)).json(), path);

async function act(page, name, confirmation = name) {
  await button(problems(page), name).first().click();
  await button(page.getByRole('dialog'), confirmation).click();
}

async function seeWithoutScrolling(locator) {
  const { x, y, width, height } = await locator.boundingBox();
  assert.ok(x >= 0 && y >= 0 && x + width <= phone.viewport.width && y + height <= phone.viewport.height, `${locator} is off the screen`);
}

test('the problem comes first on the overview and on the pages that it concerns', async () => {
  const page = await open('');
  for (const [path, title] of [['', 'Overview'], ['nodes/web-1', 'web-1'], ['services/checkout', 'checkout degraded'], ['deployments/checkout', 'checkout degraded']]) {
    await page.setViewportSize(phone.viewport);
    await page.go(path);
    await page.getByRole('heading', { level: 1, name: title }).waitFor();
    await seeWithoutScrolling(problems(page).getByText(cause));
    assert.doesNotMatch(await page.locator('main').innerText(), /done .*web-1|Missing machines/);
    await checkLook(page, `problem-${path.split('/')[0]}`, { axe: path === '' });
  }
  await page.go('');
  await page.getByText('1 problem needs attention').waitFor();
  await tile(page, 'web-1').getByRole('link', { name: 'checkout unhealthy' }).waitFor();
  await tile(page, 'ctl').getByRole('link', { name: 'checkout running' }).waitFor();
  assert.deepEqual(await page.locator('.service-list li', { hasText: 'checkout' }).locator('.status').allInnerTexts(), ['degraded']);
  await page.go('nodes/ctl');
  await problems(page).waitFor({ state: 'detached' });
  await close(page);
});

test('a mute covers only the broken machine, and a viewer sees it but cannot act', async () => {
  const page = await open('nodes/web-1');
  await button(problems(page), 'Mute').click();
  await page.getByLabel('Mute for').selectOption('4');
  await page.getByText('--for 4h').waitFor();
  await button(page.getByRole('dialog'), 'Mute').click();
  await problems(page).getByText(/Muted until .*web-1/).waitFor();
  const [mute] = (await read(page, '/notify')).mutes;
  assert.deepEqual([mute.nodes, Math.round((Date.parse(mute.until) - Date.now()) / 3_600_000)], [['web-1'], 4]);
  await close(page);

  const guest = await open('services/checkout', { locale: 'ru', colorScheme: 'dark' });
  await guest.request.post(`${base}/auth/session`, { data: { token: viewer }, headers: { origin: base } });
  await guest.reload();
  await problems(guest).getByText(/Заглушено до .*web-1/).waitFor();
  assert.ok(await button(guest, 'Перезагрузить эту копию').isDisabled());
  await checkLook(guest, 'problem-viewer');
  await close(guest);
});

test('the link of a message leads to the repair in at most four taps', async () => {
  const context = await browser.newContext({ locale: 'en-GB', ...phone });
  const page = await context.newPage();
  let taps = 0;
  const tap = async (locator) => {
    await seeWithoutScrolling(locator);
    await locator.tap();
    taps++;
  };
  const untouched = statSync(`${folder}/connection-ctl`).mtimeMs;
  await page.setContent(`<a href="${JSON.parse(message).link}">Open</a>`);
  await tap(page.getByRole('link'));
  await seeWithoutScrolling(problems(page).getByText(cause));
  await tap(button(page, 'Reload this copy'));
  await tap(button(page.getByRole('dialog'), 'Reload'));
  await seeWithoutScrolling(ended(page));
  assert.ok(taps <= 4);
  await row(page.getByRole('region', { name: 'Copies' }), 'web-1').getByText('healthy', { exact: true }).waitFor();
  assert.deepEqual((await read(page, '/cluster/problems')).summary, []);
  assert.equal(readFileSync(`${folder}/connection-web-1`, 'utf8'), 'two');
  assert.equal(statSync(`${folder}/connection-ctl`).mtimeMs, untouched);
  await context.close();
});

test('a reload that fails or does not help is no repair, and a rollback is', async () => {
  writeFileSync(`${folder}/bug`, '');
  const page = await open('services/checkout');
  await problems(page).getByText(/2 of 2 copies.*wrong totals/).waitFor();
  writeFileSync(`${folder}/locked`, '');
  await act(page, 'Reload these copies', 'Reload');
  await page.getByRole('dialog').getByText(/web-1: .*the database is locked/).waitFor();
  assert.equal(await page.getByText('Reloaded checkout').count(), 0);

  rmSync(`${folder}/locked`);
  await page.evaluate(() => new MutationObserver(() => {
    window.claimedEnd ||= document.body.textContent.includes('No problems are');
  }).observe(document.body, { childList: true, characterData: true, subtree: true }));
  await button(page.getByRole('dialog'), 'Reload').click();
  await page.getByText('Reloaded checkout on ctl, web-1.').waitFor();
  await page.waitForResponse('**/cluster/problems');
  await problems(page).getByText(/2 of 2 copies.*wrong totals/).waitFor();
  assert.equal(await page.evaluate(() => window.claimedEnd), false);

  await button(page, 'Roll back').click(); // fails if the problem adds a second one
  await button(page.getByRole('dialog'), 'Roll back').click();
  await ended(page).waitFor();
  for (const node of ['ctl', 'web-1']) assert.equal(readFileSync(`${folder}/connection-${node}`, 'utf8'), 'one');
  await close(page);
});

test('a stopped copy is enabled, and a drained machine resumed', async () => {
  const page = await open('services/checkout');
  const dialog = page.getByRole('dialog');
  const confirm = async (name) => {
    await button(dialog, name).click();
    await dialog.waitFor({ state: 'detached' });
  };
  const repair = async (name) => {
    await act(page, name);
    await ended(page).waitFor();
    assert.deepEqual((await read(page, '/cluster/problems')).summary, []);
  };
  await button(page, 'Disable').click();
  assert.equal(await button(dialog, 'Disable').isDisabled(), true, 'no copy is chosen');
  await checkLook(page, 'disable-which', { axe: false });
  await dialog.getByRole('combobox').selectOption('All 2 copies');
  await dialog.getByText('2 nodes: ctl, web-1').waitFor();
  await confirm('Disable');
  await page.go('deployments/checkout');
  await page.getByText(/failed 0 of . running .*web-1/).waitFor();
  await page.getByRole('heading', { name: 'checkout degraded' }).waitFor();
  await checkLook(page, 'problem-stopped', { axe: false });
  await repair('Enable');
  await page.getByRole('heading', { name: 'checkout done' }).waitFor();
  await page.go('nodes/web-1');
  await button(page, 'Drain').click();
  await confirm('Drain');
  await repair('Resume');
  await close(page);
});

test('a machine that stops does not end its problem, and its step is not done', async () => {
  rmSync(`${folder}/connection-web-1`);
  const page = await open('deployments/checkout');
  await problems(page).getByText(cause).waitFor();
  process.kill(Number(process.env.P2P_WORKER_PID));
  await page.getByText('its machine is not reporting').waitFor();
  await page.getByText(/degraded \d of \d running .*web-1/).waitFor();
  await row(page, 'not reachable').waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /checkout . done|done .*web-1/);
  await close(page);
});
