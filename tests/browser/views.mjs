// Every view on a phone and on a desktop. tests/network/views_test.py prepares the cluster; the steps build on each other.
//   P2P_PICTURES=FOLDER  saves each view there, at both widths and in both themes
//   P2P_BUNDLE=FOLDER    replaces the node's bundle, for example with web/dist, so that the program need not be built again
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findFlaws } from './flaws.mjs';
import { base, browser, button, faultsOf, replaceBundle, row } from './page.mjs';

const { P2P_INVITATION: invitation, P2P_PICTURES: pictures } = process.env;
const [control, web, off] = process.env.P2P_NODES.split(' ');
const service = 'payment_reconciliation';
const phone = { width: 390, height: 844 };
const desktop = { width: 1280, height: 844 };
const loading = new Set();
const errors = [];
let page;
let views;

const frames = () => page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(resolve)))));
const menu = () => page.getByRole('button', { name: 'Menu' });

/** Waits until the page has its responses, and asks for no more. */
async function settle() {
  const deadline = Date.now() + 60_000;
  for (let quiet = 0; quiet < 2; quiet = loading.size > 0 ? 0 : quiet + 1) {
    assert.ok(Date.now() < deadline, `no response to ${[...loading].map((request) => request.url())}`);
    await frames();
  }
}

async function go(path) {
  await page.goto(`${base}/ui/#/${path}`);
  await settle();
}

async function savePictures(name) {
  const fullPage = (await page.locator('dialog, header.open').count()) === 0;
  for (const colorScheme of ['dark', 'light']) {
    await page.emulateMedia({ colorScheme });
    await frames();
    await page.screenshot({ path: `${pictures}/${name}-${colorScheme}.png`, fullPage, clip: { x: 0, y: 0, width: desktop.width, height: 3000 } });
  }
}

/** The flaws of the page as it is, and with everything unfolded. */
async function inspect(name, sizes = [desktop, phone]) {
  const flaws = [];
  for (const size of sizes) {
    await page.setViewportSize(size);
    await frames();
    if (pictures) await savePictures(`${name}-${size.width}`);
    const folded = await page.evaluateHandle(() => [...document.querySelectorAll('details:not([open])')]);
    const toggle = () => folded.evaluate((all) => all.map((one) => one.toggleAttribute('open')).length);
    if (await toggle()) await settle();
    flaws.push(...(await page.evaluate(findFlaws)).map((flaw) => `${name} at ${size.width}: ${flaw}`));
    await toggle();
  }
  return flaws;
}

function assertNone(flaws) {
  if (flaws.length > 0) throw new Error(flaws.join('\n'));
}

async function openPhone() {
  page = await browser.newPage({ locale: 'en-GB', viewport: phone, ignoreHTTPSErrors: true });
  page.setDefaultTimeout(Number(process.env.P2P_TIMEOUT_MS ?? 60_000));
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('request', (request) => request.resourceType() === 'fetch' && !/follow|wait=/.test(request.url()) && loading.add(request));
  for (const end of ['requestfinished', 'requestfailed']) page.on(end, (request) => loading.delete(request));
  page.on('domcontentloaded', () => loading.clear());
  await replaceBundle(page);
}

async function recordShell() {
  await go(`nodes/${web}/shell`);
  await button(page, 'Open shell').click();
  await page.getByText('Connected.').waitFor();
  await page.waitForURL(/id=/);
  const [, id] = /id=(\w+)/.exec(page.url());
  await page.keyboard.type('exit 0\n');
  await page.getByText('The shell exited').waitFor();
  return id;
}

/** The path of each view by its name. A new page in the navigation joins by itself. */
async function listViews() {
  const listed = await page.locator('nav a').evaluateAll((links) => links.map((link) => link.hash.slice(2)));
  const { jobs } = await page.evaluate(async () => (await fetch('/jobs')).json());
  await go('traces');
  const trace = await page.locator('main a[href^="#/traces/"]').first().getAttribute('href');
  return Object.entries({
    ...Object.fromEntries(listed.map((path) => [path || 'overview', path])),
    node: `nodes/${web}`,
    'node-off': `nodes/${off}`,
    ...Object.fromEntries(['facts', 'packages', 'processes', 'units', 'jobs', 'journal', 'shell'].map((tab) => [`node-${tab}`, `nodes/${web}/${tab}`])),
    service: `services/${service}`,
    'service-broken': 'services/invoice_renderer',
    'service-page': 'pages/hello',
    method: `services/${service}/list_unmatched_payments`,
    deployment: `deployments/${service}`,
    runbook: 'runbooks/verify-nightly-backups',
    job: `jobs/${jobs.find((job) => job.status === 'failed').job_id}`,
    unit: 'units/web-shop.service',
    journals: 'logs?source=journal',
    trace: trace.slice(2),
    recording: `recordings/${web}/${await recordShell()}`,
    unknown: 'nowhere',
  });
}

test('the first login shows no error, and leads to the page of the link', async () => {
  await openPhone();
  const path = `nodes/${web}/facts?q=kernel`;
  await go(path);
  await page.getByLabel('Invitation or access token').waitFor();
  await settle();
  const alarms = () => page.locator('[role=alert], .connection.warn').allInnerTexts();
  const flaws = [...(await alarms()), ...(await inspect('login'))];
  await page.getByLabel('Invitation or access token').fill(invitation);
  await button(page, 'Log in').click();
  await row(page, 'kernel').first().waitFor();
  assert.equal(page.url(), `${base}/ui/#/${path}`);
  assertNone([...flaws, ...(await alarms())]);
});

test('every view fits, reads well, and has a title of its own', async () => {
  views = await listViews();
  const flaws = [];
  const titles = new Set();
  for (const [name, path] of views) {
    await go(path);
    flaws.push(...(await inspect(name)));
    const title = await page.title();
    if (titles.has(title)) flaws.push(`${name}: another view is also called ${title}`);
    titles.add(title);
  }
  assertNone([...flaws, ...errors]);
});

test('results, questions and the widest table fit too', async () => {
  await go('nodes?details=1&columns=reboot.reason,kernel,boot_time,units.failed');
  const flaws = await inspect('nodes-wide', [phone]);
  await go('nodes');
  flaws.push(...(await inspect('nodes', [{ width: 800, height: 844 }])));
  for (const [name, path, action, result] of [
    ['result', `services/${service}/list_unmatched_payments`, /^Call$/, '.value'],
    ['broadcast-result', 'broadcast?method=system/ping', /^Call on/, 'td .status.ok'],
    ['ask-drain', `nodes/${web}`, /^Drain/, 'dialog'],
    ['ask-disable', `services/${service}`, /^Disable/, 'dialog'],
    ['ask-revoke', 'access', /^Revoke/, 'dialog'],
    ['ask-runbook', 'runbooks/verify-nightly-backups', /^Show the plan/, 'dialog'],
  ]) {
    await go(path);
    await page.getByRole('button', { name: action }).first().click();
    await page.locator(result).first().waitFor();
    flaws.push(...(await inspect(name)));
    await page.keyboard.press('Escape');
  }
  assertNone(flaws);
});

test('the menu leads to a page, and closes', async () => {
  await go('');
  const navigation = page.getByRole('navigation');
  assert.equal(await navigation.isVisible(), false);
  await menu().click();
  assertNone(await inspect('menu', [phone]));
  await page.keyboard.press('Escape');
  await navigation.waitFor({ state: 'hidden' });
  await page.keyboard.press('Enter');
  await navigation.getByRole('link', { name: 'Nodes' }).click();
  await page.getByRole('heading', { name: 'Nodes', level: 1 }).waitFor();
  assert.equal(await menu().getAttribute('aria-expanded'), 'false');
});

test('cards are sorted, filtered and selected, and stay a table for screen readers', async () => {
  await go('nodes');
  const names = () => page.locator('tbody td:first-child').allInnerTexts();
  await page.getByLabel('Sort by').selectOption('Node, descending');
  assert.deepEqual(await names(), [web, off, control]);
  assertNone(await faultsOf(page));
  const { nodes } = await (await page.context().newCDPSession(page)).send('Accessibility.getFullAXTree');
  const count = (role) => nodes.filter((node) => node.role?.value === role).length;
  assert.deepEqual([count('table'), count('row'), count('cell')], [1, 4, 3 * count('columnheader')]);
  await page.getByLabel('Filter tables').fill('fra1');
  assert.deepEqual(await names(), [web, control]);
  await page.getByRole('textbox', { name: 'Labels' }).fill('env=production');
  await page.getByText('Labels of this machine').waitFor();
  assert.deepEqual(await names(), [web]);
});

test('every view fits a phone in Russian', async () => {
  await page.evaluate(() => localStorage.setItem('p2p.language', 'ru'));
  await page.reload();
  await row(page, web).waitFor();
  await page.getByRole('button', { name: 'Меню' }).click();
  const flaws = await inspect('ru-menu', [phone]);
  for (const [name, path] of views) {
    await go(path);
    flaws.push(...(await inspect(`ru-${name}`, [phone])));
  }
  assertNone([...flaws, ...errors]);
});
