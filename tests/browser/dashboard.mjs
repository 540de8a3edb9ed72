// What a person does with the page, step by step. dashboard_test.py starts the nodes.
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { base, browser, checkLook, close, faultsOf, open, row, testLooks, tile } from './page.mjs';

const { P2P_NODE: node, P2P_WORKER: worker, P2P_WORKER_PID: workerPid, P2P_SERVICES: services } = process.env;

test('a browser is sent to the page, which shows all nodes and that there are no problems', async () => {
  const page = await open('');
  await page.goto(`${base}/`);
  assert.match(page.url(), /\/ui\/$/);
  for (const name of [node, worker]) await tile(page, name).getByText('alive').waitFor();
  for (const name of [node, worker]) await tile(page, name).getByRole('link', { name: 'greeter running' }).waitFor();
  await page.getByText('No problems detected.').waitFor();
  await close(page);
});

test('a method is called through its form, and its texts stay text', async () => {
  const page = await open('services');
  await page.getByRole('link', { name: 'greeter' }).click();
  await page.getByRole('link', { name: 'greet', exact: true }).click();
  await page.getByText('Says <b>hello</b> <img').waitFor();
  await page.getByLabel('name').fill('<i>you</i>');
  await page.getByLabel('times').fill('2');
  await page.getByLabel('city').fill('x'); // an object that may be left out, and is again
  await page.getByLabel('city').fill('');
  await page.getByText("p2p_admin call greeter.greet 'name=<i>you</i>' times=2").waitFor();
  await page.getByRole('button', { name: 'Call', exact: true }).click();
  await page.getByText(`ran on ${node}`).waitFor();
  assert.equal(await row(page, '<i>you</i>').count(), 2);
  await page.getByLabel('times').fill('9');
  await page.getByRole('button', { name: 'Call', exact: true }).click();
  await page.getByRole('alert').getByText('that is too often').waitFor();
  assert.equal(await page.title(), 'greet · greeter · Services · P2P Admin');
  await page.getByRole('link', { name: 'Logs' }).click();
  await page.getByText("greeted <img src=x onerror=document.title='broken'> <i>you</i>").first().waitFor();
  assert.equal(await page.title(), 'Logs · P2P Admin');
  page.troubles = page.troubles.filter((text) => !text.includes('status of 500')); // the browser reports the failed call as well
  await close(page);
});

test('a wrong parameter is marked on its field', async () => {
  const page = await open('services/greeter/greet');
  await page.getByRole('button', { name: 'JSON', exact: true }).click();
  await page.getByLabel('Parameters as JSON').fill('{"name": "x", "times": "many"}');
  await page.getByRole('button', { name: 'Call', exact: true }).click();
  await page.getByRole('alert').first().waitFor();
  await page.getByRole('button', { name: 'Form', exact: true }).click();
  await page.locator('.wrong').getByText('expected integer').waitFor();
  await page.context().close();
});

test('the log updates by itself and can be filtered', async () => {
  const page = await open('logs');
  await page.getByLabel('Text').fill('greeted');
  await page.evaluate(() =>
    fetch('/rpc/greeter/greet', { method: 'POST', headers: { 'Content-Type': 'application/json', 'X-P2P-CSRF': '1' }, body: '{"params":{"name":"later"}}' }),
  );
  await page.locator('.line').getByText('later').waitFor();
  // The lines of the earlier request stay until the filter is sent, and they may already have the new one.
  await page.locator('.line').getByText('methods,').first().waitFor({ state: 'detached' });
  await page.locator('.line').getByText('later').waitFor();
  await close(page);
});

test('a viewer sees what requires another role', async () => {
  const page = await open('');
  await page.evaluate(async () => {
    await fetch('/auth/session', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"role":"viewer"}' });
    localStorage.setItem('p2p.logged_in', 'yes');
  });
  await page.reload();
  await page.goto(`${base}/ui/#/services/greeter/secret`);
  await page.getByText('This method requires the admin role.').waitFor();
  assert.equal(await page.getByRole('button', { name: 'Call', exact: true }).isDisabled(), true);
  await page.goto(`${base}/ui/#/logs`);
  await page.getByText('Viewing logs requires the operator role.').waitFor();
  await close(page);
});

test('an administrator issues a token for somebody else, which is shown once', async () => {
  const page = await open('access', { locale: 'en-US' });
  await page.getByLabel('Subject', { exact: true }).fill('visitor');
  await page.getByLabel('Role').selectOption('operator');
  await page.getByLabel('Valid for').fill('10m');
  await page.getByLabel('Scopes').fill('read:cluster');
  await page.getByText('p2p_admin token issue --subject visitor --role operator --ttl 10m --scope read:cluster').waitFor();
  await page.getByRole('button', { name: 'Issue', exact: true }).click();
  const token = await page.locator('.secret code').innerText();
  const session = await fetch(`${base}/auth/session`, { headers: { Authorization: `Bearer ${token.trim()}` } });
  const { subject, role, scopes } = await session.json();
  assert.deepEqual([subject, role, scopes], ['visitor', 'operator', ['read:cluster']]);
  const known = page.getByRole('region', { name: 'Tokens' }).getByRole('row').filter({ hasText: 'visitor' });
  await known.getByText('operator read:cluster').waitFor();
  const me = await page.evaluate(async () => (await (await fetch('/auth/session')).json()).subject); // the login of this machine's user
  await known.getByText(me, { exact: true }).waitFor(); // who has issued it
  assert.deepEqual(await faultsOf(page), []);
  const text = await page.locator('main').innerText();
  assert.match(text, /[A-Z][a-z]{2} \d+, 20\d\d, \d\d:\d\d:\d\d/);
  assert.doesNotMatch(text, /\d+\/\d+\/\d+/, 'a date whose order depends on the country');
  page.on('request', (request) => request.method() === 'POST' && page.troubles.push(`${request.url()} once more`)); // another login
  await page.reload();
  await known.waitFor();
  assert.equal(await page.getByText(token.trim()).count(), 0);
  await close(page);
});

test('on a network tokens, users and machines are revoked after a question', async () => {
  // The page of a node on the network, which this test plays: only there access can be revoked.
  const context = await browser.newContext({ locale: 'en-GB' });
  const page = await context.newPage();
  const orders = [];
  const until = new Date(Date.now() + 3600_000).toISOString();
  const answers = {
    '/auth/session': { subject: 'alice', role: 'admin', scopes: [], expires_at: until, network_mode: true },
    '/admin/users': { users: [{ name: 'ci', role: 'viewer', created: new Date().toISOString(), api_keys: [{ id: '1234567890ab', expires: null }] }] },
    '/admin/join-tokens': { tokens: [{ id: 'ba0987654321', purpose: 'join', uses_left: 3, expires: until }] },
    '/admin/tokens': { tokens: [{ id: '0a1b2c3d', subject: 'eve', role: 'viewer', scopes: [], expires: until, issued_by: '', node: 'web1' }], nodes: [] },
    '/cluster/nodes': { nodes: [] },
    '/services': { services: [] },
    '/admin/rules': { rules: [] },
    '/admin/removal-plan': { hub_loss: { message: 'web2 is the only hub of edge1' }, records: [], secrets_to_replace: ['KEY --label env=prod'] },
    '/cluster/facts': { machines: [] },
    '/cluster/status': { cluster_id: 'c' },
  };
  await page.route('https://web1.test/**', async (route) => {
    const request = route.request();
    const path = new URL(request.url()).pathname;
    if (path === '/events') return route.abort();
    if (path.startsWith('/ui/')) return route.fulfill({ response: await route.fetch({ url: base + path, headers: {} }) });
    if (request.method() !== 'GET' && path !== '/auth/session' && !request.url().includes('dry_run')) orders.push([request.method(), path, request.postDataJSON()]);
    return route.fulfill({ json: answers[path] ?? { unreachable: ['web3'] } });
  });
  await page.addInitScript(() => localStorage.setItem('p2p.logged_in', 'yes'));
  await page.goto('https://web1.test/ui/#/access');
  const tokens = page.getByRole('region', { name: 'Tokens' });
  const answer = async (effect) => {
    await page.getByRole('dialog').getByText(effect).waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click();
    await page.getByText('will be updated when they return: web3').waitFor();
  };
  await tokens.getByText('0a1b2c3d').waitFor();
  assert.deepEqual(await faultsOf(page), []);
  for (const [id, effect] of [['0a1b2c3d', 'reject the token 0a1b2c3d'], ['1234567890ab', 'reject the token'], ['ba0987654321', 'can no longer be used']]) {
    await tokens.getByRole('row').filter({ hasText: id }).getByRole('button', { name: 'Revoke' }).click();
    await answer(effect);
  }
  for (const [what, name, effect] of [['user', 'eve', 'reject every existing token of eve'], ['machine', 'web2', 'The certificate of web2 will be revoked']]) {
    await page.getByLabel('What to revoke').selectOption(what);
    await page.getByLabel('ID or name').fill(name);
    await page.locator('form').filter({ hasText: 'What to revoke' }).getByRole('button').click();
    if (what === 'machine') await page.getByRole('dialog').getByText('only hub of edge1').waitFor();
    if (what === 'machine') await page.getByRole('dialog').getByText('KEY on machines with the label env=prod').waitFor();
    await answer(effect);
  }
  assert.deepEqual(orders, [
    ['POST', '/admin/tokens/revoke', { id: '0a1b2c3d' }],
    ['POST', '/admin/tokens/revoke', { id: '1234567890ab' }],
    ['DELETE', '/admin/join-tokens/ba0987654321', null],
    ['POST', '/admin/tokens/revoke', { subject: 'eve' }],
    ['POST', '/admin/removal-plan', { nodes: ['web2'] }],
    ['POST', '/admin/nodes/web2/remove', {}],
  ]);
  await context.close();
});

test('favourites and the last calls are kept in the browser, without secrets', async () => {
  const page = await open('services/greeter/enter');
  const call = page.getByRole('button', { name: 'Call', exact: true });
  await page.getByRole('button', { name: 'Favourite' }).click();
  await page.getByLabel('user').fill('eve');
  await page.getByLabel('phrase').fill('hidden-by-schema');
  await page.getByLabel('door_password').fill('hidden-by-name');
  await call.click();
  await page.getByText('{"user":"eve"}').waitFor();
  const kept = await page.evaluate(() => JSON.stringify(localStorage) + document.querySelector('a[href*=broadcast][href*=params]').href);
  assert.match(kept, /eve/);
  assert.doesNotMatch(kept, /hidden/);
  await page.getByLabel('user').fill('adam');
  assert.deepEqual(await faultsOf(page), []);
  await page.getByRole('button', { name: 'Reuse' }).click();
  assert.equal(await page.getByLabel('user').inputValue(), 'eve');
  await page.getByRole('link', { name: 'Services' }).click();
  await page.locator('.names').getByRole('link', { name: 'greeter.enter' }).waitFor();
  assert.deepEqual(await faultsOf(page), []);
  await page.locator('.past').getByRole('link', { name: 'greeter.enter' }).click();
  await page.getByRole('heading', { name: 'greeter.enter' }).waitFor();
  assert.equal(await page.getByLabel('user').inputValue(), 'eve');
  await page.getByRole('button', { name: 'Clear' }).click();
  await page.getByRole('button', { name: 'Favourite', pressed: true }).click();
  await page.reload();
  await page.getByRole('button', { name: 'Favourite', pressed: false }).waitFor();
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify(localStorage)), /eve|greeter/);
  await close(page);
});

test('an error keeps its English text, and a Russian page explains it', async () => {
  const page = await open('services/greeter/greet', { locale: 'ru' });
  await page.getByLabel('name').fill('x');
  await page.getByLabel('times').fill('9');
  await page.getByRole('button', { name: 'Вызвать', exact: true }).click();
  await page.getByRole('alert').getByText('that is too often').waitFor();
  await page.getByRole('alert').getByText('Метод выполнился и закончился своей ошибкой.').waitFor();
  await page.context().close();
});

test('the keyboard is enough', async () => {
  const page = await open('');
  await tile(page, worker).waitFor();
  await page.keyboard.press('g');
  await page.keyboard.press('n');
  await page.getByRole('heading', { name: 'Nodes', level: 1 }).waitFor();
  await page.keyboard.press('/');
  await page.keyboard.type(worker);
  await row(page, node).waitFor({ state: 'detached' });
  await page.keyboard.press('Tab');
  await page.keyboard.press('Escape');
  await close(page);
});

const pages = ['', 'nodes', `nodes/${node}`, 'services', 'services/greeter', 'services/greeter/greet', 'broadcast', 'logs', 'traces', 'access', 'settings', 'api'];
testLooks(test, () => pages);

test('a service that runs on one node and fails on another says where and why', async () => {
  const folder = join(services, 'halved');
  mkdirSync(folder);
  writeFileSync(join(folder, 'main.py'), `
from service_framework import BaseService, service_method

class Run(BaseService):
    async def initialize(self):
        if self.node_id == "${worker}":
            raise RuntimeError("this node has no printer")

    @service_method(public=True, role="viewer")
    async def run(self) -> int:
        return 1
`);
  const page = await open('services');
  await row(page, 'halved').getByText(new RegExp(`${worker}: .*this node has no printer`)).waitFor();
  await row(page, 'halved').getByText('degraded').waitFor();
  await page.goto(`${base}/ui/#/`);
  await page.getByRole('link', { name: new RegExp(`halved.*${worker}.*no printer`) }).waitFor();
  await tile(page, worker).getByRole('link', { name: 'halved failed' }).waitFor();
  await tile(page, node).getByRole('link', { name: 'halved running' }).waitFor();
  rmSync(folder, { recursive: true });
  await page.getByText('No problems detected.').waitFor();
  await close(page);
});

test('a node that dies while one watches is named, and a broadcast tells who did not answer', async () => {
  const page = await open('');
  await tile(page, worker).getByText('alive').waitFor();
  process.kill(Number(workerPid), 'SIGKILL');
  await page.getByRole('link', { name: new RegExp(`${worker} (is not responding|is dead)`) }).waitFor();
  await tile(page, worker).getByRole('link', { name: 'greeter unknown' }).waitFor();
  await page.goto(`${base}/ui/#/broadcast?method=system/ping`);
  await page.getByRole('button', { name: 'Call on 2 nodes' }).click();
  await row(page, node).getByText('ok').waitFor();
  await page.getByRole('button', { name: /Retry the failed/ }).waitFor();
  await page.getByText('The broadcast is incomplete: 1 of 2 succeeded.').waitFor();
  await checkLook(page, 'broadcast-incomplete');
  await close(page);
});
