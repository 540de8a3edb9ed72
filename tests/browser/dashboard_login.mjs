// A login over TLS with an invitation, and what it then shows of access and of real machines.
// tests/machines/dashboard_login_test.py prepares them, and checks the effects afterwards. The steps build on each other.
import assert from 'node:assert/strict';
import { request } from 'node:https';
import { test } from 'node:test';

import { dialog, line } from './faults_kit.mjs';
import { api, base, browser, button, checkLook, replaceBundle, row } from './page.mjs';

const { P2P_INVITATION: invitation, P2P_REVIEWER: reviewer, P2P_WORKER_URL: worker, P2P_CA: ca } = process.env;
const tokens = (page) => page.getByRole('region', { name: 'Tokens' });
let page;

/** The status of a request that checks the node's certificate against the cluster's CA. */
const statusOf = (url, headers) => new Promise((resolve, reject) => request(url, { ca, headers }, (response) => resolve(response.resume().statusCode)).on('error', reject).end());

async function logIn(text) {
  const context = await browser.newContext({ locale: 'en-GB', viewport: { width: 1280, height: 900 }, ignoreHTTPSErrors: true });
  context.setDefaultTimeout(Number(process.env.P2P_TIMEOUT_MS ?? 90_000));
  await replaceBundle(context);
  const opened = await context.newPage();
  opened.go = (path) => opened.goto(`${base}/ui/#/${path}`);
  await opened.go('access');
  await opened.getByLabel('Invitation or access token').fill(text);
  await button(opened, 'Log in').click();
  await opened.getByRole('heading', { name: 'Access' }).waitFor();
  return opened;
}

async function confirm(name) {
  await button(dialog(page), name).click();
  await dialog(page).waitFor({ state: 'detached' });
}

async function revoke(what, name) {
  await page.getByLabel('What to revoke').selectOption(what);
  await page.getByLabel('ID or name').fill(name);
  await page.getByLabel('ID or name').press('Enter');
  await confirm('Revoke');
}

test('reloading the page issues no token, and Settings shows the lifetime that is in force', async () => {
  page = await logIn(invitation);
  const issued = async () => (await api(page, 'GET', '/admin/tokens?all=1&subject=alice')).tokens.length;
  const before = await issued();
  for (let n = 0; n < 3; n++) {
    await page.reload();
    await page.getByRole('heading', { name: 'Issue a token' }).waitFor();
  }
  assert.deepEqual([before, await issued()], [1, 1]);
  await page.go('settings?q=auth.token_ttl');
  assert.equal(await row(page, 'auth.token_ttl').locator('td').nth(1).innerText(), '1h');
});

test('a unit is restarted, its journal is read, and a service runs under its own account', async () => {
  await page.go('units/shop.service?nodes=web-1');
  await button(page, 'Restart').click();
  await confirm('Restart');
  await page.getByRole('link', { name: /^Job / }).click();
  await page.getByText('1 of 1 ok').waitFor();
  await page.go('nodes/web-1/journal?unit=shop');
  await line(page, 'shop is ready').nth(1).waitFor();
  await page.go('services/clock');
  await page.getByText(/p2ps-/).first().waitFor();
  await line(page, 'clock runs as p2ps-').waitFor();
});

test('a double click adds one key, and the tokens of a revoked key leave the list', async () => {
  await page.go('access');
  const form = page.getByRole('form', { name: 'Add a user' });
  await form.getByLabel('User type').selectOption('program');
  await form.getByLabel('Name').fill('ci');
  await button(form, 'Add a user').dblclick();
  const key = await page.getByText(/^p2pk1\./).innerText();
  const keys = async () => (await api(page, 'GET', '/admin/users')).users.find((user) => user.name === 'ci').api_keys;
  assert.equal((await keys()).length, 1);
  const useKey = () => page.evaluate(async (key) => (await fetch('/auth/token', { method: 'POST', headers: { Authorization: `Bearer ${key}` } })).status, key);
  assert.equal(await useKey(), 200);
  await page.reload();
  const ofProgram = (kind) => row(tokens(page), 'ci').filter({ hasText: kind });
  await ofProgram('access token').waitFor();

  await revoke('user', 'ci');
  await page.getByRole('status').getByText(/The API key \w+ of ci keeps working/i).waitFor();
  await ofProgram('access token').waitFor({ state: 'detached' });
  assert.equal(await useKey(), 200);
  await page.reload();
  await ofProgram('access token').waitFor();
  await button(ofProgram('API key'), 'Revoke').click();
  await confirm('Revoke');
  await ofProgram('access token').waitFor({ state: 'detached' });
  await ofProgram('API key').waitFor({ state: 'detached' });
  assert.equal(await useKey(), 401);
});

test('a mistyped name or id is not reported as revoked', async () => {
  for (const [what, name] of [['user', 'nobody'], ['token', 'deadbeef']]) {
    await revoke(what, name);
    assert.match(await page.getByRole('status').filter({ hasText: name }).innerText(), /^Nothing is known to have ended/);
  }
});

test('an invitation names its user, and a revocation that ends it says so first', async () => {
  await page.getByLabel('Valid for').fill('10m');
  await page.getByRole('combobox', { name: 'Role', exact: true }).last().selectOption('admin');
  await button(page, 'Issue').click();
  const token = await page.getByText(/^eyJ/).innerText();
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  await page.evaluate((options) => fetch('/admin/users', options), { method: 'POST', headers, body: JSON.stringify({ name: 'bob', role: 'viewer' }) });
  await page.reload();
  const id = await row(tokens(page), /bob\s*invitation.*alice/).locator('code').innerText();
  await checkLook(page, 'tokens');
  await button(row(tokens(page), /^alice\s*access token/), 'Revoke').click();
  await dialog(page).getByText(`These invitations and join tokens end too: ${id}`).waitFor();
  await confirm('Revoke');
  await row(tokens(page), id).waitFor({ state: 'detached' });
});

test('the reason against a label comes before the question', async () => {
  await page.go('nodes/web-1');
  await page.getByLabel('Label changes').fill('Not/A/Key=1');
  await button(page, 'Change labels').click();
  await dialog(page).getByRole('alert').getByText('Not/A/Key').waitFor();
  assert.equal(await button(dialog(page), 'Change labels').isDisabled(), true);
  await button(dialog(page), 'Cancel').click();
});

test('a viewer who may see the receivers gets no button that would be refused, until her role is raised', async () => {
  const viewer = await logIn(reviewer);
  await viewer.go('notifications');
  await button(viewer, 'Send a test').waitFor();
  for (const name of ['Send a test', 'Remove', 'Add a receiver']) assert.equal(await button(viewer, name).isDisabled(), true);
  await api(page, 'POST', '/admin/users/eve', { role: 'admin' });
  await viewer.reload();
  await viewer.getByText('eve (admin)').waitFor();
  await button(viewer, 'Remove').click();
});

test('the cookie works on no other node, and nowhere after the logout', async () => {
  await page.go('access');
  const [{ name, value }] = await page.context().cookies();
  const uses = () => Promise.all([[base, { Cookie: `${name}=${value}` }], [worker, { Cookie: `${name}=${value}` }], [worker, { Authorization: `Bearer ${value}` }]].map(([at, headers]) => statusOf(`${at}/auth/session`, headers)));
  assert.deepEqual(await uses(), [200, 401, 401]);
  await button(page, 'Log out').click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  assert.deepEqual(await uses(), [401, 401, 401]);
});
