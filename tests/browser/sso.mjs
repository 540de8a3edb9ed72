// The steps of sso_test.py, which build on each other: bob joins, is promoted and leaves, while alice administers.
//   P2P_PICTURES=FOLDER  saves the views there
//   P2P_BUNDLE=FOLDER    replaces the node's bundle, as in views.mjs
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { findFlaws } from './flaws.mjs';
import { api, base, browser, button, checkLook, replaceBundle, row } from './page.mjs';

const { P2P_ISSUER: issuer, P2P_LOG: log, P2P_STATE_DIR: state, P2P_CLOCK: nodeClock } = process.env;
const [[program, ...words], env] = JSON.parse(process.env.P2P_COMMAND);
const onCoordinator = (...args) => execFileSync(program, [...words, ...args], { env, cwd: env.HOME, encoding: 'utf8', stdio: 'pipe' });
const setProvider = async (settings) => assert.ok((await fetch(`${issuer}/control`, { method: 'POST', body: JSON.stringify(settings) })).ok);
const userNamed = async (name) => (await api(alice, 'GET', '/admin/users')).users.find((user) => user.name === name);

const callbacks = [];
const troubles = [];
let alice;
let bob;

async function newBrowser() {
  const context = await browser.newContext({ locale: 'en-GB', ignoreHTTPSErrors: true, viewport: { width: 1280, height: 900 } });
  context.setDefaultTimeout(Number(process.env.P2P_TIMEOUT_MS ?? 60_000));
  context.on('weberror', (error) => troubles.push(String(error.error())));
  context.on('request', (request) => {
    if (request.url().includes('callback.html?')) callbacks.push(request.url());
    if (request.headers().referer?.startsWith(base)) troubles.push(`Referer in ${request.url()}`);
  });
  await replaceBundle(context);
  return context;
}

async function open(context, path) {
  const page = await context.newPage();
  await page.goto(`${base}/ui/#/${path}`);
  return page;
}

const start = (page) => button(page, 'Use single sign-on').click();
async function signIn(page, login) {
  await page.locator('input[name=login]').fill(login);
  await page.locator('#sign-in').click();
}
const loggedIn = (page, login, role) => page.getByRole('link', { name: `${login}@example.com (${role})` }).waitFor();
async function logIn(login, path) {
  const page = await open(await newBrowser(), path);
  await start(page);
  await signIn(page, login);
  return page;
}

const alertOf = (page) => page.getByRole('alert').innerText();
const rowIn = (page, table, text) => row(page.getByRole('region', { name: table, exact: true }), text);
async function confirm(page, title) {
  await button(page.getByRole('dialog'), title).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}
/** `ended` waits until the shell's process is gone. */
async function openShell(page) {
  await button(page, 'Open shell').click();
  await page.getByText('Connected.').waitFor();
  await page.keyboard.type('echo pid=$$.\n');
  const [, pid] = /pid=(\d+)\./.exec(await page.locator('.screen').getByText(/pid=\d+\./).first().innerText());
  assert.ok(existsSync(`/proc/${pid}`));
  const ended = async () => {
    for (const deadline = Date.now() + 60_000; existsSync(`/proc/${pid}`); await page.waitForTimeout(100)) assert.ok(Date.now() < deadline, 'the shell still runs');
  };
  return { ended };
}
/** Without any action of its user, the page shows the login and nothing of the cluster. */
async function assertCleared(page) {
  await page.getByRole('dialog', { name: 'Log in' }).waitFor();
  assert.equal(await page.locator('main, nav').count(), 0);
  assert.doesNotMatch(`${await page.title()} ${await page.locator('body').textContent()}`, /\bctl\b|@example\.com/);
}
async function reloaded(page, path) {
  await page.goto(`${base}/ui/#/${path}`);
  await page.reload();
}

async function look(page, name) {
  await checkLook(page, `sso-${name}`);
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 900 });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(resolve)))));
    assert.deepEqual(await page.evaluate(findFlaws), [], `${name} at ${width}`);
  }
}

const storedKeys = (page) => page.evaluate(() => new Promise((resolve) => {
  const opening = indexedDB.open('p2p');
  opening.onsuccess = () => {
    const request = opening.result.transaction('keys').objectStore('keys').getAll();
    request.onsuccess = () => resolve(request.result.map(({ key, kid }) => ({ kid, extractable: key.extractable })));
  };
}));

test('a login returns to the wanted page, and leaves no code in the history', async () => {
  alice = await open(await newBrowser(), 'access?sort=name');
  await alice.getByText(`You will log in at ${issuer}.`).waitFor();
  await look(alice, 'login');
  await start(alice);
  await signIn(alice, 'alice');
  await loggedIn(alice, 'alice', 'admin');
  assert.equal(alice.url(), `${base}/ui/#/access?sort=name`);
  await alice.getByText('Your single sign-on ends at').waitFor();
  await alice.getByText(/login ends at \d\d:\d\d/).waitFor();
  const { entries } = await (await alice.context().newCDPSession(alice)).send('Page.getNavigationHistory');
  assert.deepEqual(entries.filter(({ url }) => url.includes('callback.html')), []);
  assert.deepEqual((await storedKeys(alice)).map(({ extractable }) => extractable), [false]);
  assert.deepEqual((await alice.context().cookies(base)).map(({ sameSite, httpOnly }) => [sameSite, httpOnly]), [['Strict', true]]);
  await rowIn(alice, 'Devices', 'Chrome on Linux').waitFor();
  await alice.getByText(`${base}/ui/callback.html`).waitFor();
  await alice.getByText(/p2p_admin login \S+ --sso/).waitFor();
});

test('a repeated callback is refused, and the login remains', async () => {
  const before = await storedKeys(alice);
  const tab = await alice.context().newPage();
  await tab.goto(`${callbacks.at(-1)}&session_state=1`); // providers add parameters of their own
  assert.match(await alertOf(tab), /already used[\s\S]*start the login again/);
  assert.equal(tab.url(), `${base}/ui/callback.html`);
  assert.deepEqual(await storedKeys(tab), before);
  await tab.getByRole('link', { name: 'Open the dashboard' }).click();
  await loggedIn(tab, 'alice', 'admin');
  await tab.close();
});

test('a stranger is refused with the remedy, and the provider’s text stays text', async () => {
  const eve = await logIn('eve', '');
  assert.match(await alertOf(eve), /<img src=x>@example.com has no access[\s\S]*p2p_admin user add/);
  assert.equal(await eve.locator('img').count(), 0);
  assert.deepEqual(await storedKeys(eve), []);
  await look(eve, 'refused');
  await eve.context().clearCookies();
  await button(eve, 'Start the login again').click();
  await eve.locator('#cancel').click();
  assert.match(await alertOf(eve), /access_denied: cancelled/);
  await eve.context().close();
});

test('a new group admits its member, who logs in from two tabs, with the claims in the ID token', async () => {
  await setProvider({ conform: false, groups_in: 'id_token' });
  const form = alice.getByRole('form', { name: 'Add a user' });
  await form.getByLabel('User type').selectOption('group');
  await form.getByLabel('Name', { exact: true }).fill('on-call');
  await form.getByLabel('Name at the provider').fill('ops');
  await button(form, 'Add a group').click();
  await alice.getByText('group:on-call was added.').waitFor();

  const context = await newBrowser();
  const [first, second, idle] = [await open(context, 'nodes'), await open(context, 'jobs'), await open(context, '')];
  for (const tab of [first, second]) await start(tab);
  for (const tab of [first, second]) await tab.locator('#sign-in').waitFor();
  for (const [tab, path] of [[first, 'nodes'], [second, 'jobs']]) {
    await signIn(tab, 'bob');
    await loggedIn(tab, 'bob', 'viewer');
    assert.equal(tab.url(), `${base}/ui/#/${path}`);
  }
  await loggedIn(idle, 'bob', 'viewer');
  await Promise.all([second.close(), idle.close()]);
  bob = first;
  await alice.reload();
  await rowIn(alice, 'Groups', 'group:on-call').getByText('bob@example.com').waitFor();
  await look(alice, 'access');
  await setProvider({ conform: true, groups_in: 'both' });
});

test('a callback in another browser is refused and audited, and voids the code', async () => {
  const [own, other] = [await open(await newBrowser(), ''), await (await newBrowser()).newPage()];
  await own.route('**/ui/app.js', (route) => route.abort()); // so that this browser does not post the code
  await start(own);
  await signIn(own, 'bob');
  await own.waitForURL(/callback\.html\?/);
  await other.goto(own.url());
  assert.match(await alertOf(other), /started in another browser/);
  assert.match(onCoordinator('audit', '-o', 'json'), /started in another browser/);
  await own.unroute('**/ui/app.js');
  await own.reload();
  assert.match(await alertOf(own), /already used/);
  await Promise.all([own.context().close(), other.context().close()]);
});

test('a group’s rules open the rights and the audit log for reading, and allow muting', async () => {
  await reloaded(bob, 'audit');
  await bob.getByText('Viewing the audit log requires').waitFor();
  const form = alice.getByRole('form', { name: 'Add rule' });
  for (const action of ['rights', 'audit', 'mute']) {
    await form.getByLabel('User or group').selectOption('group:on-call');
    await form.getByLabel('Action').selectOption(action);
    if (action !== 'rights') await form.getByLabel('Nodes').fill('*');
    await button(form, 'Add rule').click();
    await confirm(alice, 'Add rule');
  }
  await reloaded(bob, 'access');
  await rowIn(bob, 'Users', 'alice@example.com').waitFor();
  await rowIn(bob, 'Rules', 'rights').waitFor();
  await bob.getByText(`${base}/ui/callback.html`).waitFor();
  assert.equal(await bob.getByText('through group:on-call').count(), 3);
  assert.equal(await bob.locator('main form, main td select, main td button, [role=alert]').count(), 0);
  await look(bob, 'read-only');

  await bob.getByRole('link', { name: 'Audit log' }).click();
  await row(bob, 'rule.add group:on-call audit').waitFor();

  await bob.goBack();
  await bob.getByRole('link', { name: 'mute', exact: true }).click();
  await bob.getByLabel('Machines', { exact: true }).fill('ctl');
  await button(bob, 'Mute').click();
  await row(bob, 'bob@example.com').waitFor();
  assert.match(onCoordinator('notify', 'ls'), /bob@example.com/);
  assert.equal(await button(bob, 'Add a receiver').count(), 0);
  await look(bob, 'mute');
  await button(bob, 'Unmute').click();
  await bob.getByText('No machine is muted.').waitFor();
});

test('a promotion shows after a reload, and the audit log says what changed', async () => {
  await alice.getByLabel('Change the role of bob@example.com').selectOption('admin');
  await alice.getByText('will change from none to admin').waitFor();
  assert.equal((await userNamed('bob@example.com')).role, 'viewer');
  await confirm(alice, 'Change role');
  await reloaded(bob, 'audit?action=user.set');
  await loggedIn(bob, 'bob', 'admin');
  assert.match(await row(bob, 'alice@example.com').innerText(), /user bob@example.com[\s\S]*role: viewer → admin/);
  await bob.getByLabel('Until').fill('2001-01-01');
  await button(bob, 'Show').click();
  await bob.getByText('No records match.').waitFor();

  onCoordinator('cp', '/etc/passwd', `ctl:${env.HOME}/copied`);
  await reloaded(bob, 'audit');
  await row(bob, `${env.HOME}/copied`).first().waitFor();
  await look(bob, 'audit');
});

test('removing a device ends its login and its shell, and the page offers a new login', async () => {
  await bob.goto(`${base}/ui/#/nodes/ctl/shell`);
  const shell = await openShell(bob);
  const [{ kid }] = await storedKeys(bob);
  await alice.reload();
  await button(rowIn(alice, 'Devices', Buffer.from(kid, 'base64url').toString('hex', 0, 6)), 'Remove').click();
  await confirm(alice, 'Remove device');
  assert.match(await alertOf(bob.getByRole('dialog')), /Your login has ended[\s\S]*Log in again/);
  await shell.ended();
  await assertCleared(bob);
  await look(bob, 'ended');
  await start(bob);
  await signIn(bob, 'bob');
  await loggedIn(bob, 'bob', 'admin');
  assert.match(bob.url(), /#\/nodes\/ctl\/shell/);
});

test('a removal first shows what stays behind, and then blocks the user until they are added again', async () => {
  await api(bob, 'POST', '/admin/users', { name: 'robot', api_key: true });
  await button(rowIn(alice, 'Users', 'bob@example.com'), 'Remove').click();
  assert.match(await alice.getByRole('dialog').innerText(), /blocked[\s\S]*API key \w+ of robot \(viewer\)\s*p2p_admin token revoke/);
  await look(alice, 'remove');
  assert.ok(await userNamed('bob@example.com'));
  await confirm(alice, 'Remove');
  await rowIn(alice, 'Blocked users', 'bob@example.com').waitFor();
  await look(alice, 'removed');
  await assertCleared(bob);
  await start(bob);
  await bob.getByText('bob@example.com was removed from this cluster').waitFor();

  await button(alice, 'Add again').click();
  await alice.locator('input:focus').waitFor();
  await button(alice, 'Add a user').click();
  await alice.getByText('bob@example.com was added.').waitFor();
  await button(bob, 'Start the login again').click();
  await loggedIn(bob, 'bob', 'viewer');
});

test('the page fits a phone in Russian', async () => {
  await alice.evaluate(() => localStorage.setItem('p2p.language', 'ru'));
  await alice.reload();
  await alice.getByText('Зарегистрируйте у провайдера').waitFor();
  await look(alice, 'access-ru');
});

test('at an address that is not registered, the page links to those that are', async () => {
  onCoordinator('sso', 'set', '--url', 'https://ctl.example.com:8001');
  const page = await open(await newBrowser(), 'jobs');
  assert.equal(await page.getByRole('dialog').getByRole('link').getAttribute('href'), 'https://ctl.example.com:8001/ui/#/jobs');
  assert.equal(await button(page, 'Use single sign-on').count(), 0);
  await look(page, 'elsewhere');
  onCoordinator('sso', 'set', '--url', base);
});

test('after twelve hours, an open shell ends, and the page says that the login has expired', async () => {
  await alice.evaluate(() => localStorage.removeItem('p2p.language'));
  await reloaded(alice, 'nodes/ctl/shell');
  const shell = await openShell(alice);
  writeFileSync(nodeClock, `${12 * 3600}s`);
  assert.match(await alertOf(alice.getByRole('dialog')), /Your login has ended\s*It has expired/);
  await shell.ended();
  await assertCleared(alice);
  await button(alice, 'Use single sign-on').waitFor();

  await alice.clock.setFixedTime(Date.now() + 12 * 3600_000);
  await alice.reload();
  assert.match(await alertOf(alice.getByRole('dialog')), /Your login has ended\s*It expired at/);
});

test('no code is in the node’s verbose log or its files, and no page has sent a Referer or failed', () => {
  const codes = callbacks.flatMap((url) => new URL(url).searchParams.get('code') ?? []);
  assert.ok(codes.length >= 8);
  const search = (...texts) => spawnSync('grep', ['-rlF', '--devices=skip', ...texts.flatMap((text) => ['-e', text]), log, state], { encoding: 'utf8' }).stdout;
  assert.ok(search('/ui/callback.html').includes(log), 'the log names requests');
  assert.equal(search(...codes), '');
  assert.deepEqual(troubles, []);
});
